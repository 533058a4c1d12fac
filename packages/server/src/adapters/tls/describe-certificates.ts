/** Reduces certificates to the facts that reports and metrics contain. */
import { createHash, type X509Certificate } from "node:crypto";
import { serialOf } from "../../lib/revoked-serials.ts";
import type { CertificateFacts } from "../../ports/index.ts";

/** Returns the facts by which a certificate is compared with another. */
export function describeCertificate(certificate: X509Certificate): CertificateFacts {
  return {
    subject: certificate.subject?.replaceAll("\n", ", ") ?? "",
    serial: serialOf(certificate.serialNumber),
    keyId: digestOf(certificate.publicKey.export({ type: "spki", format: "der" })),
    expiresMs: expiryOf(certificate),
  };
}

/** Returns 16 hexadecimal digits of the SHA-256 of some data. */
export function digestOf(data: string | Uint8Array): string {
  return createHash("sha256").update(data).digest("hex").slice(0, 16);
}

/** Returns when the first certificate of a chain expires, in Unix milliseconds. */
export function chainExpiryMs(chain: readonly X509Certificate[]): number {
  return Math.min(...chain.map(expiryOf));
}

/**
 * Returns when a bundle of CAs expires, in Unix milliseconds. A bundle still contains the old CAs during a rotation, so
 * this is the expiry of the CA that signed `chain`, or else that of the last CA to expire.
 */
export function bundleExpiryMs(cas: readonly X509Certificate[], chain: readonly X509Certificate[]): number {
  const last = chain.at(-1);
  const issuers = cas.filter((ca) => last?.issuer === ca.subject && last?.verify(ca.publicKey) === true);
  return Math.max(...(issuers.length > 0 ? issuers : cas).map(expiryOf));
}

function expiryOf({ validTo }: X509Certificate): number {
  return Date.parse(validTo);
}

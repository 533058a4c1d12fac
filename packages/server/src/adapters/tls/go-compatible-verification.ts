/**
 * A second look at certificates that OpenSSL refuses and Go, whose verdict etcd's users know, takes:
 *
 * - Of several authorities with one name OpenSSL tries the first, unless certificates carry key identifiers. Whoever makes a new
 *   authority with the old script and trusts both for a while would lock out half of the clients.
 * - A certificate with the name of its authority, as when everything is called `localhost`, OpenSSL takes for one that signed itself.
 * - OpenSSL wants `digitalSignature` among a client's key usages; the example in Kubernetes' manual does not have it.
 *
 * Only what a trusted authority has issued itself gets this look, and only if it carries nothing that takes a whole verification
 * (RFC 5280, section 6) to judge. Everything else stays refused.
 */
import type { X509Certificate } from "node:crypto";
import { derElements, derTags } from "./der.ts";

/** The role in which a certificate is shown. */
export type CertificatePurpose = "client" | "server";

/** The refusals that may be wrong in Go's eyes. */
const doubtful: readonly unknown[] = ["CERT_SIGNATURE_FAILURE", "DEPTH_ZERO_SELF_SIGNED_CERT", "INVALID_PURPOSE"];
const anyPurpose = "2.5.29.37.0";
const purposes = { client: "1.3.6.1.5.5.7.3.2", server: "1.3.6.1.5.5.7.3.1" } as const;
/** Key usage, alternative names, basic constraints, extended key usage, in DER: understood here or by OpenSSL before. */
const understood: readonly string[] = ["551d0f", "551d11", "551d13", "551d25"];
const nameConstraints = "551d1e";
/** RSA and ECDSA with SHA-2, Ed25519. */
const soundSignature = /^(2a864886f70d01010[bcd]|2a8648ce3d04030[234]|2b6570)$/;
const rsaBitsMin = 1024;

/** A certificate with the reason for which OpenSSL refused it. */
export interface RefusedCertificate {
  readonly certificate: X509Certificate | undefined;
  /** OpenSSL's reason, by Node's name. */
  readonly code: unknown;
  readonly purpose: CertificatePurpose;
  /** The time by the machine's calendar. */
  readonly wallMs: number;
}

/** Whether one of the authorities has issued a refused certificate directly, and nothing speaks against it. */
export function isDirectlyIssued(authorities: readonly X509Certificate[], refused: RefusedCertificate): boolean {
  const { certificate, code, purpose, wallMs } = refused;
  if (certificate === undefined || !doubtful.includes(code)) return false;
  const isInForce = ({ validFrom, validTo }: X509Certificate) =>
    Date.parse(validFrom) <= wallMs && wallMs <= Date.parse(validTo);
  // Node calls the extended key usages `keyUsage`; without any a certificate is good for everything.
  const serves = ({ keyUsage }: X509Certificate) =>
    (keyUsage as string[] | undefined)?.some((id) => id === purposes[purpose] || id === anyPurpose) ?? true;
  const isSound = (one: X509Certificate) => isInForce(one) && serves(one) && isPlain(one);
  const rsaBits = certificate.publicKey.asymmetricKeyDetails?.modulusLength ?? rsaBitsMin;
  if (rsaBits < rsaBitsMin || !isSound(certificate)) return false;
  return authorities.some(
    (authority) =>
      authority.ca &&
      certificate.checkIssued(authority) &&
      isSound(authority) &&
      certificate.verify(authority.publicKey),
  );
}

/** Whether a certificate is soundly signed and limited by nothing but what is looked at here. */
function isPlain({ raw }: X509Certificate): boolean {
  const fields = derElements(derElements(derElements(raw)[0]?.content)[0]?.content);
  // Behind the version and the serial number.
  const signature = fields.find(({ tag }) => tag === derTags.sequence);
  if (!soundSignature.test(idOf(signature?.content))) return false;
  const extensions = fields.find(({ tag }) => tag === derTags.context3);
  return derElements(derElements(extensions?.content)[0]?.content).every(({ content }) => {
    const id = idOf(content);
    const isCritical = derElements(content)[1]?.tag === derTags.boolean;
    return id !== nameConstraints && (!isCritical || understood.includes(id));
  });
}

/** The object identifier at the beginning of these elements, in hexadecimal. */
function idOf(elements: Uint8Array | undefined): string {
  return Buffer.from(derElements(elements)[0]?.content ?? []).toString("hex");
}

/**
 * Fallback verification for certificates that OpenSSL rejects but Go, and therefore etcd, accepts:
 *
 * - Among CAs with the same name, OpenSSL tries only the first unless certificates carry key identifiers.
 *   During a CA rotation that reuses the name and trusts both CAs, this would lock out half of the clients.
 * - OpenSSL treats a certificate with the same name as its CA (both `localhost`, for example) as self-signed.
 * - OpenSSL requires the `digitalSignature` key usage for clients; the example in the Kubernetes manual lacks it.
 *
 * The fallback applies only to certificates issued directly by a trusted CA, and only if they contain nothing that
 * needs full path validation (RFC 5280, section 6). All others stay rejected.
 */
import type { X509Certificate } from "node:crypto";
import { derElements, derTags } from "./der.ts";

/** The role in which a certificate is presented. */
export type CertificatePurpose = "client" | "server";

/** OpenSSL verification errors for certificates that Go may accept. */
const doubtful: readonly unknown[] = ["CERT_SIGNATURE_FAILURE", "DEPTH_ZERO_SELF_SIGNED_CERT", "INVALID_PURPOSE"];
const anyPurpose = "2.5.29.37.0";
const purposes = { client: "1.3.6.1.5.5.7.3.2", server: "1.3.6.1.5.5.7.3.1" } as const;
/**
 * DER OIDs of key usage, SAN, basic constraints and extended key usage, which are checked here or earlier by OpenSSL.
 */
const understood: readonly string[] = ["551d0f", "551d11", "551d13", "551d25"];
const nameConstraints = "551d1e";
/** Accepted signature algorithms: RSA and ECDSA with SHA-2, and Ed25519. */
const soundSignature = /^(2a864886f70d01010[bcd]|2a8648ce3d04030[234]|2b6570)$/;
const rsaBitsMin = 1024;

/** A certificate that OpenSSL rejected, with the reason. */
export interface RefusedCertificate {
  readonly certificate: X509Certificate | undefined;
  /** OpenSSL's verification error, as Node's error code. */
  readonly code: unknown;
  readonly purpose: CertificatePurpose;
  /** The current wall-clock time, for the validity check. */
  readonly wallMs: number;
}

/** Returns true if a rejected certificate was issued directly by one of the CAs and passes all fallback checks. */
export function isDirectlyIssued(authorities: readonly X509Certificate[], refused: RefusedCertificate): boolean {
  const { certificate, code, purpose, wallMs } = refused;
  if (certificate === undefined || !doubtful.includes(code)) return false;
  const isInForce = ({ validFrom, validTo }: X509Certificate) =>
    Date.parse(validFrom) <= wallMs && wallMs <= Date.parse(validTo);
  // Node's `keyUsage` holds the extended key usages. Without any, a certificate is valid for every purpose.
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

/**
 * Returns true if a certificate has an accepted signature algorithm, no name constraints and no unknown critical
 * extension.
 */
function isPlain({ raw }: X509Certificate): boolean {
  const fields = derElements(derElements(derElements(raw)[0]?.content)[0]?.content);
  // The signature algorithm is the first sequence, after the version and the serial number.
  const signature = fields.find(({ tag }) => tag === derTags.sequence);
  if (!soundSignature.test(idOf(signature?.content))) return false;
  const extensions = fields.find(({ tag }) => tag === derTags.context3);
  return derElements(derElements(extensions?.content)[0]?.content).every(({ content }) => {
    const id = idOf(content);
    const isCritical = derElements(content)[1]?.tag === derTags.boolean;
    return id !== nameConstraints && (!isCritical || understood.includes(id));
  });
}

/** Returns the leading object identifier (OID) of these elements, in hexadecimal. */
function idOf(elements: Uint8Array | undefined): string {
  return Buffer.from(derElements(elements)[0]?.content ?? []).toString("hex");
}

/**
 * Fallback verification for certificates that OpenSSL rejects but Go, and therefore etcd, accepts:
 *
 * - Among CAs with the same name, OpenSSL tries only the first unless certificates carry key identifiers.
 *   During a CA rotation that reuses the name and trusts both CAs, this would lock out half of the clients.
 * - OpenSSL treats a certificate with the same name as its CA (both `localhost`, for example) as self-signed.
 * - OpenSSL finds an issuer by the key identifier and serial number that a certificate names, and Go by name and
 *   signature. They differ for a CA that was renewed with its key.
 * - OpenSSL requires the `digitalSignature` key usage for clients; the example in the Kubernetes manual lacks it.
 *
 * The fallback builds its own path to a trusted CA, and checks signatures, validity, extended key usages and basic
 * constraints (RFC 5280, section 6). A path with anything else to validate, such as name constraints, stays rejected.
 */
import type { X509Certificate } from "node:crypto";
import { type DerElement, derElements, derTags } from "./der.ts";

/** The role in which a certificate is presented. */
export type CertificatePurpose = "client" | "server";

/** OpenSSL verification errors that can occur for a certificate that Go would accept. */
const doubtful: readonly unknown[] = [
  "CERT_HAS_EXPIRED",
  "CERT_SIGNATURE_FAILURE",
  "DEPTH_ZERO_SELF_SIGNED_CERT",
  "INVALID_PURPOSE",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "UNABLE_TO_GET_ISSUER_CERT",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
];
const anyPurpose = "2.5.29.37.0";
const purposes = { client: "1.3.6.1.5.5.7.3.2", server: "1.3.6.1.5.5.7.3.1" } as const;
/**
 * The certificate extensions that are checked here or earlier by OpenSSL, as DER-encoded OIDs: key usage, SAN, basic
 * constraints and extended key usage.
 */
const understood: readonly string[] = ["551d0f", "551d11", "551d13", "551d25"];
const basicConstraints = "551d13";
const keyUsage = "551d0f";
/** The bits `keyCertSign` and `cRLSign` in the first byte of a key usage. */
const signingUsages = 0x06;
/** DER OIDs of name and policy constraints, which apply even if they are not marked as critical. */
const otherConstraints: readonly string[] = ["551d1e", "551d24"];
/** Accepted signature algorithms: RSA and ECDSA with SHA-2, and Ed25519. */
const soundSignature = /^(2a864886f70d01010[bcd]|2a8648ce3d04030[234]|2b6570)$/;
const rsaBitsMin = 1024;
/** Maximum number of intermediate certificates considered, which bounds the work that a remote peer can cause. */
const intermediatesMax = 5;

/** Any form of a certificate that has its DER encoding. */
interface Encoded {
  readonly raw: Uint8Array;
}

/** A certificate that OpenSSL rejected, with the reason. */
export interface RefusedCertificate {
  /** The certificates that were presented, leaf first. */
  readonly chain: readonly X509Certificate[];
  /** OpenSSL's verification error, as Node's error code. */
  readonly code: unknown;
  readonly purpose: CertificatePurpose;
  /** The current wall-clock time, for the validity check. */
  readonly wallMs: number;
}

/** Returns true if a rejected certificate has a path to one of the CAs that passes all fallback checks. */
export function hasTrustedPath(authorities: readonly X509Certificate[], refused: RefusedCertificate): boolean {
  const [leaf, ...intermediates] = refused.chain.slice(0, 1 + intermediatesMax);
  if (leaf === undefined || !doubtful.includes(refused.code) || !isSound(leaf, refused)) return false;
  if (authorities.some(({ raw }) => raw.equals(leaf.raw))) return true;

  // Search breadth-first, so that each certificate is visited once, by the shortest path from the leaf.
  const reached = new Map([[leaf, 0]]);
  for (const [certificate, pathLength] of reached) {
    // `ca` is false if the key usage forbids signing certificates.
    const isIssuer = (issuer: X509Certificate) =>
      issuer.ca &&
      (certificate.issuer === issuer.subject || certificate.checkIssued(issuer)) &&
      isSound(issuer, refused) &&
      pathLength <= pathLengthMaxOf(issuer) &&
      certificate.verify(issuer.publicKey);
    if (authorities.some(isIssuer)) return true;

    for (const next of intermediates) if (!reached.has(next) && isIssuer(next)) reached.set(next, pathLength + 1);
  }
  return false;
}

/**
 * Returns true if a certificate passes the checks that do not involve its issuer: validity period, purpose, RSA key
 * size, signature algorithm and extensions.
 */
function isSound(certificate: X509Certificate, { purpose, wallMs }: RefusedCertificate): boolean {
  const isInForce = Date.parse(certificate.validFrom) <= wallMs && wallMs <= Date.parse(certificate.validTo);
  const rsaBits = certificate.publicKey.asymmetricKeyDetails?.modulusLength ?? rsaBitsMin;

  // Node's `keyUsage` holds the extended key usages. Without any, a certificate is valid for every purpose.
  const usages = certificate.keyUsage as string[] | undefined;
  const hasPurpose = usages?.some((id) => id === purposes[purpose] || id === anyPurpose) ?? true;

  return isInForce && hasPurpose && rsaBits >= rsaBitsMin && isPlain(certificate);
}

/**
 * Returns true if a certificate has an accepted signature algorithm, no name or policy constraints, and no unknown
 * critical extension.
 */
function isPlain(certificate: X509Certificate): boolean {
  // The signature algorithm is the first field of type SEQUENCE. Only the version and the serial number precede it.
  const signature = fieldsOf(certificate).find(({ tag }) => tag === derTags.sequence);
  if (!soundSignature.test(idOf(signature?.content))) return false;

  return extensionsOf(certificate).every(({ content }) => {
    const id = idOf(content);
    const isCritical = derElements(content)[1]?.tag === derTags.boolean;
    return !otherConstraints.includes(id) && (!isCritical || understood.includes(id));
  });
}

/**
 * Returns a CA's path length constraint: the maximum number of intermediates below it, or infinity if there is no
 * limit.
 */
function pathLengthMaxOf(authority: X509Certificate): number {
  const limit = derElements(extensionValue(authority, basicConstraints)).find(({ tag }) => tag === derTags.integer);

  return limit?.content.reduce((value, byte) => 256 * value + byte, 0) ?? Number.POSITIVE_INFINITY;
}

/** Returns true if a certificate is marked as a CA, or has a key usage for signing certificates or revocation lists. */
export function maySign(certificate: Encoded): boolean {
  const [first] = derElements(extensionValue(certificate, basicConstraints));
  const isCa = first?.tag === derTags.boolean && first.content[0] !== 0;

  // The first byte of a bit string counts its unused bits.
  const usages = extensionValue(certificate, keyUsage)?.[1] ?? 0;
  return isCa || (usages & signingUsages) !== 0;
}

/** Returns the content of the DER element that is the value of an extension, if the certificate has that extension. */
function extensionValue(certificate: Encoded, id: string): Uint8Array | undefined {
  const extension = extensionsOf(certificate).find(({ content }) => idOf(content) === id);
  return derElements(derElements(extension?.content).at(-1)?.content)[0]?.content;
}

function fieldsOf({ raw }: Encoded): DerElement[] {
  return derElements(derElements(derElements(raw)[0]?.content)[0]?.content);
}

function extensionsOf(certificate: Encoded): DerElement[] {
  const extensions = fieldsOf(certificate).find(({ tag }) => tag === derTags.context3);
  return derElements(derElements(extensions?.content)[0]?.content);
}

/** Returns the object identifier (OID) that is the first of the DER elements, in hexadecimal. */
function idOf(elements: Uint8Array | undefined): string {
  return Buffer.from(derElements(elements)[0]?.content ?? []).toString("hex");
}

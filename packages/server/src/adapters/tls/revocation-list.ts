/**
 * Reads certificate revocation lists (CRLs; RFC 5280, section 5). As in etcd, only the serial numbers are used. The
 * issuer and expiry of a list are not checked, so a stale list does not lock out clients.
 *
 *   CertificateList { tbsCertList { version?, signature, issuer, thisUpdate, nextUpdate?, revoked { { serial, … }* }?, … }, … }
 */
import { type DerElement, derElements, derTags, explained, pemBlocks } from "@etcd-ts/wire/node";

/**
 * Returns the revoked serial numbers in a file, normalized by `serialOf`. Accepts one CRL in DER or one or more in PEM,
 * and throws otherwise.
 */
export function readRevokedSerials(crlFile: string): ReadonlySet<string> {
  return explained(crlFile, (bytes) => {
    if (bytes[0] === derTags.sequence) return new Set(serialsOf(bytes));
    const lists = pemBlocks(bytes).filter(({ label }) => label === "X509 CRL");
    if (lists.length === 0) throw new Error("no certificate revocation list (CRL) found");
    return new Set(lists.flatMap(({ der }) => serialsOf(der)));
  });
}

/** Normalizes a hexadecimal serial number: lower case, without leading zeros. */
export function serialOf(hex: string): string {
  return hex.toLowerCase().replace(/^0+(?=.)/, "");
}

function serialsOf(list: Uint8Array): string[] {
  const fields = derElements(derElements(derElements(list)[0]?.content)[0]?.content);
  const isTime = ({ tag }: DerElement) => tag === derTags.utcTime || tag === derTags.generalizedTime;
  const updates = fields.filter(isTime).length;
  if (updates === 0) throw new Error("no certificate revocation list (CRL) found");

  const revoked = fields[fields.findIndex(isTime) + updates];
  if (revoked?.tag !== derTags.sequence) return [];

  return derElements(revoked.content).map(({ content }) => {
    const serial = derElements(content)[0];
    if (serial?.tag !== derTags.integer) throw new Error("malformed revocation list");
    return serialOf(Buffer.from(serial.content).toString("hex"));
  });
}

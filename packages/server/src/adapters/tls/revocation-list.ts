/**
 * Certificate revocation lists (RFC 5280, section 5), read as etcd does: the serial numbers alone count. Who issued a
 * list and whether it is outdated is not looked at, so that a list nobody renewed locks nobody out.
 *
 *   CertificateList { tbsCertList { version?, signature, issuer, thisUpdate, nextUpdate?, revoked { { serial, … }* }?, … }, … }
 */
import { type DerElement, derElements, derTags } from "./der.ts";
import { explained, pemBlocks } from "./tls-files.ts";

/** Serial numbers of the lists in a file, as `serialOf` writes them. DER is one list, PEM any number; throws when it is neither. */
export function readRevokedSerials(crlFile: string): ReadonlySet<string> {
  return explained(crlFile, (bytes) => {
    if (bytes[0] === derTags.sequence) return new Set(serialsOf(bytes));
    const lists = pemBlocks(bytes).filter(({ label }) => label === "X509 CRL");
    if (lists.length === 0) throw new Error("no certificate revocation list (CRL) found");
    return new Set(lists.flatMap(({ der }) => serialsOf(der)));
  });
}

/** One writing for the serial numbers that Node gives in hexadecimal: lower case, without leading zeros. */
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

/**
 * Reads certificate revocation lists (CRLs; RFC 5280, section 5). As in etcd, the signature, issuer and expiry of a
 * list are not checked, so a stale list does not lock out clients.
 *
 *   CertificateList { tbsCertList { version?, signature, issuer, thisUpdate, nextUpdate?, revoked { { serial, … }* }?,
 *   … }, … }
 */
import { type DerElement, derElements, derTags, explained, pemBlocks } from "@etcd-ts/wire/node";
import { serialOf } from "../../lib/revoked-serials.ts";

/** The content of one CRL. */
export interface RevocationList {
  /** The revoked serial numbers, normalized by `serialOf`. */
  readonly serials: readonly string[];
  /** Whether a CA of `etcdutl init` issued the list. Such a CA never withdraws a revocation. */
  readonly isPermanent: boolean;
}

/** Matches the end of the encoded name of a CA that `etcdutl init` created, which is its common name. */
const generatedCaName = /etcd (client|peer) CA \d+$/;

/** Returns the lists in a file. Throws as `parseRevocationLists` does, with the file's name in the message. */
export function readRevocationLists(crlFile: string): RevocationList[] {
  return explained(crlFile, parseRevocationLists);
}

/** Parses one CRL in DER, or one or more in PEM. Throws for any other content. */
export function parseRevocationLists(bytes: Uint8Array): RevocationList[] {
  if (bytes[0] === derTags.sequence) return [listOf(bytes)];

  const lists = pemBlocks(bytes).filter(({ label }) => label === "X509 CRL");
  if (lists.length === 0) throw new Error("no certificate revocation list (CRL) found");
  return lists.map(({ der }) => listOf(der));
}

function listOf(der: Uint8Array): RevocationList {
  const fields = derElements(derElements(derElements(der)[0]?.content)[0]?.content);
  const isTime = ({ tag }: DerElement) => tag === derTags.utcTime || tag === derTags.generalizedTime;
  const updates = fields.filter(isTime).length;
  if (updates === 0) throw new Error("no certificate revocation list (CRL) found");

  const issuer = fields[fields.findIndex(isTime) - 1];
  const revoked = fields[fields.findIndex(isTime) + updates];
  return {
    serials: revoked?.tag === derTags.sequence ? derElements(revoked.content).map(serialIn) : [],
    isPermanent: generatedCaName.test(Buffer.from(issuer?.content ?? []).toString("latin1")),
  };
}

function serialIn(entry: DerElement): string {
  const serial = derElements(entry.content)[0];
  if (serial?.tag !== derTags.integer) throw new Error("malformed revocation list");
  return serialOf(Buffer.from(serial.content).toString("hex"));
}

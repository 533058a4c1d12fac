/**
 * The manifest of a store: one record, written with every commit, that holds the sum of all record checksums for each
 * bucket. A record's own checksum shows that it is intact. The sums show that no record is missing or stale, as after a
 * write that the disk lost.
 *
 *   | CRC-32C of the rest, 4 bytes little endian | JSON: { "format": 2, "sums": { BUCKET: sum modulo 2^32, … }, "uncommittedFrom": HEX } |
 */
import { decodeText } from "@etcd-ts/proto";
import type { Bucket } from "../../ports/index.ts";
import { updateCrc32c } from "../../storage/wal/index.ts";
import { allBuckets, bodyDatabases, storedChecksum } from "./record-format.ts";

/** The sum of the record checksums of each bucket, modulo 2^32. */
export type ChecksumSums = Record<Bucket, number>;

/** The content of the manifest. */
export interface Manifest {
  readonly sums: ChecksumSums;
  /**
   * The first key in bucket "key" that is not committed yet. Set only while a commit is written in several
   * transactions.
   */
  readonly uncommittedFrom?: Uint8Array | undefined;
}

/** The name of the database that holds the manifest. */
export const manifestDatabase = "manifest";
/** The key of the manifest in its database. */
export const manifestKey: Uint8Array = Uint8Array.of(1);
/** Names of all LMDB databases of a store. */
export const databaseNames: readonly string[] = [manifestDatabase, ...allBuckets, ...Object.values(bodyDatabases)];

const format = 2;
const checksumBytes = 4;

/** Returns the checksum sums of a store without records: 0 for every bucket. */
export function emptySums(): ChecksumSums {
  return Object.fromEntries(allBuckets.map((bucket) => [bucket, 0])) as ChecksumSums;
}

/** Encodes the manifest of a store. */
export function encodeManifest({ sums, uncommittedFrom }: Manifest): Uint8Array {
  const fields = { format, sums, uncommittedFrom: uncommittedFrom && Buffer.from(uncommittedFrom).toString("hex") };
  const bytes = new TextEncoder().encode(" ".repeat(checksumBytes) + JSON.stringify(fields));
  new DataView(bytes.buffer).setUint32(0, updateCrc32c(0, bytes, checksumBytes, bytes.length), true);
  return bytes;
}

/** Decodes a manifest; returns undefined when it is missing or damaged. */
export function decodeManifest(bytes: Uint8Array | undefined): Manifest | undefined {
  if (bytes === undefined || bytes.length <= checksumBytes) return undefined;
  if (storedChecksum(bytes) !== updateCrc32c(0, bytes, checksumBytes, bytes.length)) return undefined;
  const text = decodeText(bytes.subarray(checksumBytes));
  const { sums, uncommittedFrom: hex } = JSON.parse(text) as { sums: ChecksumSums; uncommittedFrom?: string };
  return { sums, uncommittedFrom: hex === undefined ? undefined : Uint8Array.from(Buffer.from(hex, "hex")) };
}

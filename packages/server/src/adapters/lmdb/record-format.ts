/**
 * Records of stored format 2. Each bucket has two LMDB databases with the same keys: BUCKET holds the heads, and
 * BUCKET.body the bodies. LMDB gives a value of more than half a page whole pages of its own, so one of 4.1 KiB would
 * take 8 KiB. A body therefore fills its pages exactly, and the rest, the tail, shares a leaf page with other heads.
 * Numbers are little endian.
 *
 *   whole      head: | checksum 4 | layout 1 | value |
 *   split      head: | checksum 4 | layout 1 | tail of the value |
 *   outlined   head: | checksum 4 | layout 1 | payload checksum 4 | value size 4 | outline size 2 | payload offset 2 |
 *              outline | tail |
 *
 * Only bucket "key" has outlined records. The payload is the value field of the mvccpb.KeyValue, as it is or
 * compressed, and the outline is the rest of that message. A restart reads only outlines (ADR 0019).
 *
 * The checksum is the CRC-32C of the bucket's name, the key's length, the key and the value; in an outlined record, the
 * head from the layout to the end of the outline takes the place of the value. The payload checksum is that of the
 * payload as it is stored.
 */
import { type Bucket, buckets } from "../../ports/index.ts";
import { updateCrc32c } from "../../storage/wal/index.ts";

/** The page size of the data file, on every platform. */
export const pageBytes = 4096;
/** Size of the checksum plus the layout byte, with which every head begins. */
export const headerBytes = 5;
/** Offsets in the head of an outlined record. */
export const outlinedHead = {
  layout: 4,
  payloadChecksum: 5,
  valueSize: 9,
  outlineSize: 13,
  payloadOffset: 15,
  outline: 17,
} as const;
/**
 * Values of a head's layout byte. The last three are the outlined layouts, which store the KeyValue's value apart from
 * its other fields. A `compressedInline` record has no body.
 */
export const layouts = { whole: 1, split: 2, outlined: 3, compressed: 4, compressedInline: 5 } as const;
/** All buckets, in no particular order. */
export const allBuckets: readonly Bucket[] = Object.values(buckets);

/** The name of the database that holds each bucket's bodies. */
export const bodyDatabases = Object.fromEntries(allBuckets.map((name) => [name, `${name}.body`])) as Readonly<
  Record<Bucket, string>
>;

const nameChecksums = Object.fromEntries(
  allBuckets.map((name) => [name, updateCrc32c(0, new TextEncoder().encode(name), 0, name.length)]),
) as Record<Bucket, number>;

/** The LMDB values in which one record is stored: a head, and possibly a body. */
export interface StoredRecord {
  readonly head: Uint8Array;
  /** The part of the record that is stored in the body database. Undefined if the head holds the whole record. */
  readonly body: Uint8Array | undefined;
}

/** Computes a record's CRC-32C from its bucket, key and value. */
export function checksumOf(bucket: Bucket, key: Uint8Array, value: Uint8Array): number {
  const ofKey = updateCrc32c((nameChecksums[bucket] ^ key.length) >>> 0, key, 0, key.length);
  return updateCrc32c(ofKey, value, 0, value.length);
}

/** Returns the checksum that is stored in a head. */
export function storedChecksum(head: Uint8Array): number {
  return uint32At(head, 0);
}

/** Reads the little-endian 32-bit integer at offset `at` of a head. */
export function uint32At(head: Uint8Array, at: number): number {
  return (head[at]! | (head[at + 1]! << 8) | (head[at + 2]! << 16) | (head[at + 3]! << 24)) >>> 0;
}

/**
 * Returns the size of the KeyValue's value, which the outline in this head omits. Returns 0 if the record's layout is
 * not an outlined one.
 */
export function omittedBytesOf(head: Uint8Array): number {
  return layoutOf(head)! >= layouts.outlined ? uint32At(head, outlinedHead.valueSize) : 0;
}

/** Returns the layout byte of a head; undefined when the head is too short. */
export function layoutOf(head: Uint8Array): number | undefined {
  return head[headerBytes - 1];
}

/** Returns whether the record with this head also has a body. */
export function hasBody(head: Uint8Array): boolean {
  const layout = layoutOf(head);
  return layout !== layouts.whole && layout !== layouts.compressedInline;
}

/**
 * Records of stored format 2. Each bucket has two LMDB databases with the same keys:
 *
 *   BUCKET        head: | checksum, 4 bytes little endian | layout, 1 byte | end of the value |
 *   BUCKET.body   body: | start of the value |, only when the layout is `split`
 *
 * The checksum is the CRC-32C of the bucket's name, the key's length, the key and the whole value. LMDB gives a value of more than half a
 * page whole pages of its own, so one of 4.1 KiB would take 8 KiB. A body therefore fills its pages exactly, and the rest of the value
 * shares a leaf page with other heads. Further layouts, such as a compressed one, can be added without a migration.
 */
import { type Bucket, buckets } from "../../ports/index.ts";
import { updateCrc32c } from "../../wal/index.ts";
import { nodeBytesMax, nodeHeadBytes, pageHeadBytes } from "./file/index.ts";

/** The page size of the data file, on every platform. */
export const pageBytes = 4096;
/** Bytes of a head before its part of the value. */
export const headerBytes = 5;
/** Values of the layout byte of a head. */
export const layouts = { whole: 1, split: 2 } as const;
/** All buckets, in no particular order. */
export const allBuckets: readonly Bucket[] = Object.values(buckets);

const slabBytes = 64 * 1024;
/** Most bytes of key and value that share a leaf page with other entries. */
const inlineBytesMax = nodeBytesMax(pageBytes) - nodeHeadBytes;
const nameChecksums = Object.fromEntries(
  allBuckets.map((name) => [name, updateCrc32c(0, new TextEncoder().encode(name), 0, name.length)]),
) as Record<Bucket, number>;

/** The two LMDB values of one record. */
export interface EncodedRecord {
  readonly checksum: number;
  readonly head: Uint8Array;
  /** A view of the encoded value; undefined when the head holds all of it. */
  readonly body: Uint8Array | undefined;
}

/** Returns the name of the database that holds a bucket's bodies. */
export function bodiesOf(bucket: Bucket): string {
  return `${bucket}.body`;
}

/** Returns the checksum that a record must have. */
export function checksumOf(bucket: Bucket, key: Uint8Array, value: Uint8Array): number {
  const ofKey = updateCrc32c((nameChecksums[bucket] ^ key.length) >>> 0, key, 0, key.length);
  return updateCrc32c(ofKey, value, 0, value.length);
}

/** Returns the checksum that is stored in a head. */
export function storedChecksum(head: Uint8Array): number {
  return (head[0]! | (head[1]! << 8) | (head[2]! << 16) | (head[3]! << 24)) >>> 0;
}

/** Returns the layout byte of a head; undefined when it is too short. */
export function layoutOf(head: Uint8Array): number | undefined {
  return head[headerBytes - 1];
}

/** Encodes records. Small heads share slabs of memory, which saves allocations and LMDB's address lookups. */
export class RecordEncoder {
  #slab = new Uint8Array(0);
  #used = 0;

  encode(bucket: Bucket, key: Uint8Array, value: Uint8Array): EncodedRecord {
    const checksum = checksumOf(bucket, key, value);
    const bodyBytes = bodyBytesOf(key, value);
    const head = this.#allocate(headerBytes + value.length - bodyBytes);
    for (let at = 0; at < 4; at++) head[at] = checksum >>> (8 * at);
    head[headerBytes - 1] = bodyBytes === 0 ? layouts.whole : layouts.split;
    head.set(bodyBytes === 0 ? value : value.subarray(bodyBytes), headerBytes);
    return { checksum, head, body: bodyBytes === 0 ? undefined : value.subarray(0, bodyBytes) };
  }

  #allocate(size: number): Uint8Array {
    if (size > pageBytes) return new Uint8Array(size);
    if (this.#used + size > this.#slab.length) {
      this.#slab = new Uint8Array(slabBytes);
      this.#used = 0;
    }
    this.#used += size;
    return this.#slab.subarray(this.#used - size, this.#used);
  }
}

/** Returns how much of a value goes into its body; 0 when it fits into a leaf page or a split would save nothing. */
function bodyBytesOf(key: Uint8Array, value: Uint8Array): number {
  const inlineBytes = inlineBytesMax - key.length;
  if (headerBytes + value.length <= inlineBytes) return 0;
  const fullPages = Math.floor((pageHeadBytes + value.length) / pageBytes);
  const bodyBytes = fullPages === 0 ? Math.min(inlineBytes, value.length) : fullPages * pageBytes - pageHeadBytes;
  return headerBytes + value.length - bodyBytes <= inlineBytes ? bodyBytes : 0;
}

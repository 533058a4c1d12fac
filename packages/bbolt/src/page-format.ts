/**
 * The format of a bbolt file: pages of one size, numbers little endian, a B+tree for each bucket.
 *
 *   page       id 8 | kind 2 | element count 2 | overflow 4 | elements… | their keys and values…
 *   branch     position 4 | key size 4 | child page 8
 *   leaf       flags 4 (1: the value is a bucket) | position 4 | key size 4 | value size 4
 *   bucket     root page 8 (0: a leaf page follows here, "inline") | sequence 8
 *   free list  page ids, 8 bytes each; if the element count is 65535, the first of them is the count
 *   meta       magic 4 | version 4 | page size 4 | flags 4 | root bucket 16 | free list page 8 | pages 8 | transaction
 *              8 | FNV-1a of the preceding bytes 8
 *
 * Pages 0 and 1 are meta pages, written alternately; the valid one with the higher transaction ID is current. An
 * oversized page is followed by `overflow` pages that belong to it. A position counts from the first byte of its own
 * element. Keys ascend within a page, and a branch has for each child a key that is less than or equal to the child's
 * first key.
 */

/** The values of the `kind` field in a page's header. */
export const pageKinds = { branch: 1, leaf: 2, meta: 4, freeList: 16 } as const;

/** The size in bytes of a page's header, which precedes its first element. */
export const pageHeadBytes = 16;
/** The size in bytes of a branch or leaf element, without its key and value. */
export const elementBytes = 16;
/**
 * The size in bytes of a bucket's header (root page and sequence). In an inline bucket, the page follows the header.
 */
export const bucketHeadBytes = 16;
/** The flag of an element whose value is a bucket. */
export const bucketFlag = 1;
/** The page size in bytes of etcd's files on common platforms. */
export const usualPageBytes = 4096;
/** The maximum size in bytes of a key in bbolt. */
export const keyBytesMax = 32768;
/** The maximum size in bytes of a value in bbolt. */
export const valueBytesMax: number = 2 ** 31 - 2;

const high = 2 ** 32;

/**
 * Reads an unsigned 64-bit number. A result above 2^53 is approximate, which is harmless because no valid file contains
 * such a value.
 */
export function readNumber(view: DataView, at: number): number {
  return view.getUint32(at, true) + view.getUint32(at + 4, true) * high;
}

/** Writes a whole number below 2^53 in 64 bits. */
export function writeNumber(view: DataView, at: number, value: number): void {
  view.setUint32(at, value % high, true);
  view.setUint32(at + 4, Math.floor(value / high), true);
}

/**
 * Compares keys as unsigned bytes, with a prefix before any longer key. Returns a negative number, zero or a positive
 * number.
 */
export function compareKeys(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const difference = a[i]! - b[i]!;
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

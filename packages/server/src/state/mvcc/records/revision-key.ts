/**
 * Revisions as keys of bucket "key", in etcd's form, so that the bucket sorts by revision and hashes equal those of
 * etcd:
 *
 *   | main, 8 bytes big endian | '_' | sub, 8 bytes big endian | 't' for a tombstone, else nothing |
 */
import { assert } from "../../../lib/assert.ts";

const underscore = 0x5f;
const tombstoneMark = 0x74;
const plainBytes = 17;

/** The parts of a revision key. */
export interface RevisionKey {
  readonly main: number;
  readonly sub: number;
  readonly tombstone: boolean;
}

/** Returns the key of a revision in a new array. */
export function encodeRevisionKey({ main, sub, tombstone }: RevisionKey): Uint8Array {
  const key = new Uint8Array(tombstone ? plainBytes + 1 : plainBytes);
  writeRevision(key, main, sub);
  if (tombstone) key[plainBytes] = tombstoneMark;
  return key;
}

/**
 * Writes the 17-byte backend key of a revision, without the tombstone mark, into `key`. This lets lookups reuse one
 * array.
 */
export function writeRevision(key: Uint8Array, main: number, sub: number): void {
  writeUint64(key, 0, main);
  key[8] = underscore;
  writeUint64(key, 9, sub);
}

/** Decodes a key of bucket "key" into its main revision, sub revision and tombstone flag. */
export function decodeRevisionKey(key: Uint8Array): RevisionKey {
  assert(key.length === plainBytes || key.length === plainBytes + 1, "a key of bucket key is not a revision");
  return { main: readUint64(key, 0), sub: readUint64(key, 9), tombstone: key.length > plainBytes };
}

/** Encodes a number as eight big-endian bytes, the format of the applied index and term in bucket "meta". */
export function encodeUint64(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  writeUint64(bytes, 0, value);
  return bytes;
}

/** Reads a number that `encodeUint64` wrote. */
export function decodeUint64(bytes: Uint8Array): number {
  assert(bytes.length === 8, "a stored number does not have eight bytes");
  return readUint64(bytes, 0);
}

function writeUint64(bytes: Uint8Array, offset: number, value: number): void {
  let high = Math.floor(value / 0x1_0000_0000);
  let low = value >>> 0;
  for (let i = 3; i >= 0; i--) {
    bytes[offset + i] = high & 0xff;
    bytes[offset + 4 + i] = low & 0xff;
    high >>>= 8;
    low >>>= 8;
  }
}

function readUint64(bytes: Uint8Array, offset: number): number {
  let value = 0;
  for (let i = 0; i < 8; i++) value = value * 256 + bytes[offset + i]!;
  assert(Number.isSafeInteger(value), "a stored number is beyond 2^53-1");
  return value;
}

/**
 * Reads committed records and verifies the checksum of each, so that a damaged record is never returned. lmdb's fast reads share one
 * buffer that the next read overwrites: `peek` and `scan` lend such buffers, `get` and `slice` return copies.
 */
import type { Transaction } from "lmdb";
import { successor } from "../../lib/bytes.ts";
import type { BackendEntry, Bucket, SliceRange, VisitEntry } from "../../ports/index.ts";
import type { Environment } from "./environment.ts";
import { bodiesOf, checksumOf, headerBytes, layoutOf, layouts, storedChecksum } from "./record-format.ts";

/** Slabs are small because one value that stays referenced keeps its whole slab alive. */
const slabBytes = 4 * 1024;
const slabValueBytesMax = 1024;
const firstKey = Uint8Array.of(0);
const keyBytesShown = 32;

let slab = new Uint8Array(slabBytes);
let slabUsed = 0;

/** Says which transaction is read, and what happens on corruption. */
export interface RecordReaderOptions {
  /** Absent: each read sees the latest commit. */
  readonly transaction?: Transaction;
  /** Records that the store is corrupt, and returns the error to throw. */
  corrupt(reason: string): Error;
}

/** Reads the records of one environment. */
export class RecordReader {
  readonly #environment: Environment;
  readonly #corrupt: (reason: string) => Error;
  readonly #within: { readonly transaction?: Transaction };

  constructor(environment: Environment, { transaction, corrupt }: RecordReaderOptions) {
    this.#environment = environment;
    this.#corrupt = corrupt;
    this.#within = transaction === undefined ? {} : { transaction };
  }

  /** Returns a value that the caller may keep. */
  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    const head = this.#lookUp(bucket, key);
    if (head === undefined) return undefined;
    const isLent = layoutOf(head) === layouts.whole;
    const value = this.#valueOf(bucket, key, head);
    return isLent ? copied(value) : value;
  }

  /** Returns a value that the next read may overwrite. */
  peek(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    const head = this.#lookUp(bucket, key);
    return head && this.#valueOf(bucket, key, head);
  }

  /** Returns the entries of a range, which the caller may keep. */
  slice(bucket: Bucket, range: SliceRange): BackendEntry[] {
    const entries: BackendEntry[] = [];
    this.scan(bucket, range, (key, value) => void entries.push({ key: copied(key), value: copied(value) }));
    return entries;
  }

  /** Visits entries in key order; returns where the rest begins, or undefined at the end. */
  scan(bucket: Bucket, { start, end, limit, bytesMax }: SliceRange, visit: VisitEntry): Uint8Array | undefined {
    if (limit <= 0) return start;
    let entriesLeft = limit;
    let bytesLeft = bytesMax ?? Number.POSITIVE_INFINITY;
    const range = { start: start.length === 0 ? firstKey : start, ...(end && { end }), ...this.#within };
    for (const { key: lentKey, value: head } of this.#environment.lending.get(bucket)!.getRange(range)) {
      // Looking up the body overwrites the buffer of the key.
      const key = layoutOf(head) === layouts.whole ? lentKey : copied(lentKey);
      const value = this.#valueOf(bucket, key, head);
      visit(key, value);
      bytesLeft -= value.length;
      if (--entriesLeft <= 0 || bytesLeft <= 0) return successor(key);
    }
    return undefined;
  }

  /** Returns the verified value of a head: a view of it, or a new array when the record is split. */
  #valueOf(bucket: Bucket, key: Uint8Array, head: Uint8Array): Uint8Array {
    const checksum = storedChecksum(head);
    const layout = layoutOf(head);
    let value: Uint8Array | undefined;
    if (layout === layouts.whole) value = head.subarray(headerBytes);
    else if (layout === layouts.split) value = this.#joined(bucket, key, copied(head.subarray(headerBytes)));
    if (value !== undefined && checksumOf(bucket, key, value) === checksum) return value;
    const shown = Buffer.from(key.subarray(0, keyBytesShown)).toString("hex");
    throw this.#corrupt(`checksum mismatch in record ${shown} of bucket "${bucket}"`);
  }

  #joined(bucket: Bucket, key: Uint8Array, end: Uint8Array): Uint8Array | undefined {
    const body = this.#lookUp(bodiesOf(bucket), key);
    if (body === undefined) return undefined;
    // Every byte is overwritten at once, so zeroing would be wasted.
    const value = plain(Buffer.allocUnsafeSlow(body.length + end.length));
    value.set(body);
    value.set(end, body.length);
    return value;
  }

  #lookUp(name: string, key: Uint8Array): Uint8Array | undefined {
    const found = this.#environment.databases.get(name)!.getBinaryFast(key, this.#within);
    return found && plain(found);
  }
}

/** Returns a copy. Small ones share slabs, one allocation for a dozen. */
function copied(bytes: Uint8Array): Uint8Array {
  if (bytes.length > slabValueBytesMax) return bytes.slice();
  if (slabUsed + bytes.length > slabBytes) {
    slab = new Uint8Array(slabBytes);
    slabUsed = 0;
  }
  const copy = slab.subarray(slabUsed, slabUsed + bytes.length);
  copy.set(bytes);
  slabUsed += bytes.length;
  return copy;
}

/** Returns a plain view of exactly `length` bytes: lmdb's shared buffer is larger than its `length` says, and `Buffer` must not leak out. */
function plain(buffer: Uint8Array): Uint8Array {
  return new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.length);
}

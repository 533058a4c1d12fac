/**
 * Reads committed records and verifies the checksum of each, so that a damaged record is never returned. Reads share
 * buffers that the next read overwrites: `peek` and the scans expose views of those buffers, whereas `get` and `slice`
 * return copies.
 */
import type { Transaction } from "lmdb";
import { compareBytes, successor } from "../../lib/bytes.ts";
import { type BackendEntry, type Bucket, buckets, type SliceRange, type VisitEntry } from "../../ports/index.ts";
import { type Environment, statsOf } from "./environment.ts";
import { loadPages } from "./file/index.ts";
import { ColdReads, exceedsCache, LeafPrefetcher } from "./prefetch.ts";
import { decodeOutline, decodeValue, isOwnBuffer } from "./record-decoder.ts";
import {
  bodyDatabases,
  hasBody,
  layoutOf,
  layouts,
  omittedBytesOf,
  pageBytes,
  type StoredRecord,
} from "./record-format.ts";

/**
 * Size of a slab, the buffer that small copies share. It is small because one referenced value keeps its whole slab
 * alive.
 */
const slabBytes = 4 * 1024;
const slabValueBytesMax = 1024;
const firstKey = Uint8Array.of(0);
const keyBytesShown = 32;
const keyDatabases = [buckets.key, bodyDatabases[buckets.key]];

let slab = new Uint8Array(slabBytes);
let slabUsed = 0;

/** Options of a `RecordReader`: the transaction to read from, and the handler for corruption. */
export interface RecordReaderOptions {
  /** The read transaction to use. Without one, each read sees the latest commit. */
  readonly transaction?: Transaction;
  /** The first key in bucket "key" that belongs to an unfinished commit. It and all later keys are hidden. */
  readonly uncommittedFrom?: Uint8Array | undefined;
  /** Records that the store is corrupt, and returns the error to throw. */
  corrupt(reason: string): Error;
}

/** Reads the records of one environment. */
export class RecordReader {
  readonly #environment: Environment;
  readonly #corrupt: (reason: string) => Error;
  readonly #within: { readonly transaction?: Transaction };
  readonly #uncommittedFrom: Uint8Array | undefined;
  readonly #keyLeaves: LeafPrefetcher;
  readonly #coldReads = new ColdReads({
    exceedsCache: () => exceedsCache(statsOf(this.#environment.root).lastPageNumber * pageBytes),
    nowMs: () => performance.now(),
  });

  constructor(environment: Environment, { transaction, uncommittedFrom, corrupt }: RecordReaderOptions) {
    this.#environment = environment;
    this.#corrupt = corrupt;
    this.#keyLeaves = new LeafPrefetcher(environment, buckets.key);
    this.#within = transaction === undefined ? {} : { transaction };
    this.#uncommittedFrom = uncommittedFrom;
  }

  /** Returns the value of a key as a copy that the caller may keep. */
  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    return this.#read(bucket, key, true);
  }

  /** Returns the value of a key in a shared buffer, which the next read may overwrite. */
  peek(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    return this.#read(bucket, key, false);
  }

  #read(bucket: Bucket, key: Uint8Array, isKept: boolean): Uint8Array | undefined {
    const coldReads = bucket === buckets.key ? this.#coldReads : undefined;
    if (coldReads?.begin() === true) loadPages(this.#environment.file, { pageBytes, databases: keyDatabases, key });
    const head = this.#headOf(bucket, key);
    if (head === undefined) return undefined;
    const value = this.#valueOf(bucket, key, head);
    coldReads?.end();
    return !isKept || isOwnBuffer(value, head) ? value : copied(value);
  }

  /** Returns the entries of a range, which the caller may keep. */
  slice(bucket: Bucket, range: SliceRange): BackendEntry[] {
    const entries: BackendEntry[] = [];
    this.scan(bucket, range, (key, value) => void entries.push({ key: copied(key), value: copied(value) }));
    return entries;
  }

  /**
   * Visits entries in key order. Returns the key to resume from if a limit was reached, or undefined at the end of the
   * range.
   */
  scan(bucket: Bucket, range: SliceRange, visit: VisitEntry): Uint8Array | undefined {
    const decode = range.omitsValues === true ? decodeOutline : decodeValue;
    const prefetcher = decode === decodeOutline && bucket === buckets.key ? this.#keyLeaves : undefined;
    prefetcher?.begin(range.start);
    return this.#scanHeads(bucket, range, (lentKey, head) => {
      prefetcher?.reach(lentKey);
      // Copy the key if the body must be read, because looking up the body overwrites the key's buffer.
      const readsBody = decode === decodeValue ? hasBody(head) : layoutOf(head) === layouts.split;
      const key = readsBody ? copied(lentKey) : lentKey;
      const omittedBytes = decode === decodeOutline ? omittedBytesOf(head) : 0;
      const value = decode(head, { bucket, key, bodyOf: this.#bodyOf }) ?? this.#fail(bucket, key);
      visit(key, value, omittedBytes);
      return { key, bytes: value.length };
    });
  }

  /**
   * Verifies each record in a range and visits it in its stored form (head and body). The visitor may keep the key.
   * Returns the key to resume from, as `scan` does.
   */
  scanStored(
    bucket: Bucket,
    range: SliceRange,
    visit: (key: Uint8Array, record: StoredRecord) => void,
  ): Uint8Array | undefined {
    return this.#scanHeads(bucket, range, (lentKey, lentHead) => {
      const key = copied(lentKey);
      const head = hasBody(lentHead) ? copied(lentHead) : lentHead;
      const bytes = this.#valueOf(bucket, key, head).length;
      visit(key, { head, body: hasBody(head) ? this.#bodyOf(bucket, key) : undefined });
      return { key, bytes };
    });
  }

  /**
   * Calls `read` with the key and head record of each entry in a range. `read` must return the key in a form that stays
   * valid, and the number of bytes to count toward `bytesMax`. Returns the key to continue from if a limit was reached.
   */
  #scanHeads(
    bucket: Bucket,
    { start, end: wantedEnd, limit, bytesMax }: SliceRange,
    read: (key: Uint8Array, head: Uint8Array) => { readonly key: Uint8Array; readonly bytes: number },
  ): Uint8Array | undefined {
    if (limit <= 0) return start;
    let entriesLeft = limit;
    let bytesLeft = bytesMax ?? Number.POSITIVE_INFINITY;
    const end = this.#isHidden(bucket, wantedEnd) ? this.#uncommittedFrom : wantedEnd;
    const range = { start: start.length === 0 ? firstKey : start, ...(end && { end }), ...this.#within };
    for (const entry of this.#environment.lending.get(bucket)!.getRange(range)) {
      const { key, bytes } = read(entry.key, entry.value);
      bytesLeft -= bytes;
      if (--entriesLeft <= 0 || bytesLeft <= 0) return successor(key);
    }
    return undefined;
  }

  /** Returns whether a key belongs to an unfinished commit. An undefined key stands for the end of the bucket. */
  #isHidden(bucket: Bucket, key: Uint8Array | undefined): boolean {
    const from = this.#uncommittedFrom;
    return from !== undefined && bucket === buckets.key && (key === undefined || compareBytes(key, from) >= 0);
  }

  #valueOf(bucket: Bucket, key: Uint8Array, head: Uint8Array): Uint8Array {
    return decodeValue(head, { bucket, key, bodyOf: this.#bodyOf }) ?? this.#fail(bucket, key);
  }

  #fail(bucket: Bucket, key: Uint8Array): never {
    const shown = Buffer.from(key.subarray(0, keyBytesShown)).toString("hex");
    throw this.#corrupt(`checksum mismatch in record ${shown} of bucket "${bucket}"`);
  }

  #headOf(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    if (this.#isHidden(bucket, key)) return undefined;
    const found = this.#environment.databases.get(bucket)!.getBinaryFast(key, this.#within);
    return found && plain(found);
  }

  readonly #bodyOf = (bucket: Bucket, key: Uint8Array): Uint8Array | undefined => {
    const found = this.#environment.databases.get(bodyDatabases[bucket])!.getBinaryFast(key, this.#within);
    return found && plain(found);
  };
}

/** Returns a copy of the bytes. Small copies share a slab, so that one allocation serves about a dozen of them. */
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

/**
 * Returns a plain `Uint8Array` view of exactly `buffer.length` bytes. This is needed because lmdb's shared buffer is
 * larger than its `length` says, and because callers must not receive a `Buffer`.
 */
function plain(buffer: Uint8Array): Uint8Array {
  return new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.length);
}

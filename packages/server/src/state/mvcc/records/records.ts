/**
 * The stored versions of keys: bucket "key", which maps each revision to an encoded mvccpb.KeyValue, with a cache in
 * front. Records are returned in their stored form. The caller may keep them, but must not modify them.
 */
import { etcdError, KeyValue } from "@etcd-ts/proto";
import { retainable } from "@etcd-ts/wire";
import { type Backend, buckets, type LocatedRecord } from "../../../ports/index.ts";
import type { Revision } from "../key-index/key-index.ts";
import { RecordCache } from "./record-cache.ts";
import { encodeRevisionKey, writeRevision } from "./revision-key.ts";

/** The size that the cache assumes for a record which another thread reads. */
const unreadRecordBytes = 4 * 1024;
const slabBytes = 64 * 1024;
const slabRecordBytesMax = 1024;

/**
 * Encodes small records consecutively into shared slabs: one allocation for hundreds of records, and one memory address
 * for LMDB to look up. Large records get memory of their own, so that keeping a small record never keeps a large one.
 */
class RecordSlab {
  #slab = new Uint8Array(0);
  #used = 0;

  /** Returns the encoded KeyValue, which shares no memory with `kv`. */
  encode(kv: KeyValue): Uint8Array {
    const size = KeyValue.sizeOf(kv);
    const record = size > slabRecordBytesMax ? new Uint8Array(size) : this.take(size);
    KeyValue.encodeInto(kv, record, 0);
    return record;
  }

  /** Allocates `size` zeroed bytes from the current slab. `size` must not exceed `slabRecordBytesMax`. */
  take(size: number): Uint8Array {
    if (this.#used + size > this.#slab.length) {
      this.#slab = new Uint8Array(slabBytes);
      this.#used = 0;
    }
    this.#used += size;
    return this.#slab.subarray(this.#used - size, this.#used);
  }
}

/** Reads and stages the records of a store. */
export class Records {
  readonly #backend: Backend;
  readonly #cache: RecordCache;
  readonly #slab = new RecordSlab();
  /**
   * A separate slab for keys and tombstones, which are not cached. If they shared a slab with cached records, those
   * records would keep their memory alive.
   */
  readonly #uncachedSlab = new RecordSlab();
  /** A reusable buffer for the backend key of the record to read. Each read overwrites it. */
  readonly #lookup = new Uint8Array(17);
  #isRetired = false;

  constructor(backend: Backend, cacheBytesMax: number) {
    this.#backend = backend;
    this.#cache = new RecordCache(cacheBytesMax);
  }

  /**
   * Notes that a snapshot has replaced the backend's content with a newer state. Reads in progress may continue,
   * because a version is identical in every store that has it. Reading a version that the new store has compacted
   * throws `compacted`.
   */
  retire(): void {
    this.#isRetired = true;
  }

  /**
   * Returns the record of a version that is in the index, and caches it. Use it for records that are likely to be read
   * again.
   */
  at(revision: Revision): Uint8Array {
    const cached = this.#cache.get(revision.main, revision.sub);
    if (cached !== undefined) return cached;

    // Cache a copy if necessary: a view of one of the backend's slabs would keep the whole slab alive, including
    // records that only scans read.
    const record = retainable(this.#read(revision));
    this.#cache.set(revision.main, revision.sub, record);
    return record;
  }

  /**
   * Returns a record from the cache or the backend, without adding it to the cache. Use it for large ranges, which
   * would otherwise evict everything else.
   */
  oneOfMany(revision: Revision): Uint8Array {
    return this.#cache.get(revision.main, revision.sub) ?? this.#read(revision);
  }

  /** Returns a borrowed record, which is valid only until the next read. */
  peek(revision: Revision): Uint8Array {
    const cached = this.#cache.get(revision.main, revision.sub);
    if (cached !== undefined) return cached;
    const record = this.#read(revision, { isLent: true });
    this.#cache.offer(revision.main, revision.sub, record);
    return record;
  }

  /** The backend's interface for reading records from other threads; undefined if the store has no file. */
  get sharing(): Backend["sharing"] {
    return this.#backend.sharing;
  }

  /**
   * Returns the record of a version if it is in memory, and otherwise its backend key, so that another thread can read
   * it. As an exception, a record that scans request repeatedly is read on this thread and cached. Requires a backend
   * with `sharing`.
   */
  locate(revision: Revision): LocatedRecord {
    const { main, sub } = revision;
    const cached = this.#cache.get(main, sub);
    if (cached !== undefined) return cached;
    if (this.#cache.isScannedAgain(main, sub, unreadRecordBytes)) return this.peek(revision).slice();
    const key = this.#uncachedSlab.take(this.#lookup.length);
    writeRevision(key, main, sub);
    return this.sharing!.staged(buckets.key, key) ?? { storedAt: key };
  }

  /** Encodes a key-value, stages it in the backend under its revision, and caches it. Returns the encoded record. */
  put({ main, sub }: Revision, kv: KeyValue): Uint8Array {
    const record = this.#slab.encode(kv);
    this.#backend.put(buckets.key, encodeRevisionKey({ main, sub, tombstone: false }), record);
    this.#cache.set(main, sub, record);
    return record;
  }

  /**
   * Notes that a put has replaced the version at this revision, so that the cache can drop it soon. `bytes` is the size
   * of that version's key and value.
   */
  superseded({ main, sub }: Revision, bytes: number): void {
    // Evict only large records. A small one shares a slab with others, so evicting it would free no memory.
    if (bytes > slabRecordBytesMax) this.#cache.expire(main, sub);
  }

  /** Stages a tombstone record, which contains only the key. */
  bury({ main, sub }: Revision, key: Uint8Array): void {
    const tombstone = this.#uncachedSlab.encode(tombstoneOf(key, 0));
    this.#backend.put(buckets.key, encodeRevisionKey({ main, sub, tombstone: true }), tombstone);
  }

  /** Returns the encoded KeyValue of a delete event: key and mod revision. */
  deletionOf(key: Uint8Array, modRevision: number): Uint8Array {
    return this.#uncachedSlab.encode(tombstoneOf(key, modRevision));
  }

  #read({ main, sub }: Revision, { isLent = false } = {}): Uint8Array {
    writeRevision(this.#lookup, main, sub);
    const backend = this.#backend;
    const record = isLent ? backend.peek(buckets.key, this.#lookup) : backend.get(buckets.key, this.#lookup);
    if (record !== undefined) return record;
    if (this.#isRetired) throw etcdError("compacted");
    const reason = `revision ${main}.${sub} is in the index, but not in the backend`;
    throw backend.reportCorruption?.(reason) ?? new Error(reason);
  }
}

const noBytes = new Uint8Array(0);

function tombstoneOf(key: Uint8Array, modRevision: number): KeyValue {
  return { key, createRevision: 0, modRevision, version: 0, value: noBytes, lease: 0n };
}

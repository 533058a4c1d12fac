/**
 * The multi-version store, which keeps every change of every key by revision until it is compacted. Revisions are
 * numbered main.sub: one main revision per write transaction, and one sub revision per change in it. An empty store is
 * at revision 1.
 *
 * Its parts are the key index (which key changed when), the records (the stored versions), write transactions, ranges,
 * the history for watchers, compaction and hashes. Everything is synchronous and single-threaded, so a write
 * transaction is atomic because nothing else can run during it. A write transaction that runs in slices is atomic
 * because, until it ends, reads stay at the previous revision and the backend does not commit. Other long work (large
 * ranges, compaction, hashes) proceeds in slices too.
 */

import type { RangeRequest } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import { compareBytes } from "../../lib/bytes.ts";
import { SampledTimer } from "../../lib/sampled-timer.ts";
import type { Slices } from "../../lib/slices.ts";
import type { BackendView, Histogram } from "../../ports/index.ts";
import { type Failure, failure, isFailure } from "./failure.ts";
import { readHistory } from "./history.ts";
import { type DeletedKeys, type DeletedKeysRequest, deletedKeys } from "./key-index/deleted-keys.ts";
import type { KeyIndex } from "./key-index/key-index.ts";
import type { KeyState } from "./key-index/leaf.ts";
import { isSingleKey, type KeyInterval } from "./key-interval.ts";
import { CompactionHashes } from "./maintenance/compaction-hashes.ts";
import { Compactor } from "./maintenance/compactor.ts";
import { type HashKv, hashKv } from "./maintenance/hash-kv.ts";
import { HashQueue } from "./maintenance/hash-queue.ts";
import { hashStore } from "./maintenance/hash-store.ts";
import { Pins } from "./maintenance/pins.ts";
import { declareStoreMetrics, type StoreMetrics } from "./metrics.ts";
import { OperationTally } from "./operation-tally.ts";
import type { ReadSource } from "./range/browse.ts";
import { RangeCursor, wholeRange } from "./range/range-cursor.ts";
import { planRange, type RangeResult } from "./range/range-plan.ts";
import { MetaBucket } from "./records/meta-bucket.ts";
import { stateOfRecord } from "./records/record-state.ts";
import { Records } from "./records/records.ts";
import { markRevision } from "./records/revision-marker.ts";
import { type RestoredIndex, restoreIndex, restoreIndexInSlices } from "./restore.ts";
import { eventsOfRevision } from "./revision-events.ts";
import type { StoreOptions, StoreParts } from "./store-options.ts";
import { StoreSizes } from "./store-sizes.ts";
import type { AppliedEvents, PlacedEvent, RevisionEvents } from "./stored-event.ts";
import { type LeaseAttachments, type ResizeListener, WriteTxn } from "./write-txn.ts";

/** The multi-version store: every change of every key by revision, until it is compacted. */
export class MvccStore {
  readonly #parts: StoreParts;
  readonly #hashing = new HashQueue();
  readonly #options: StoreOptions;
  readonly #metrics: StoreMetrics;
  /** Times the ranges that are read in a single step. */
  readonly #rangeTimer: SampledTimer;
  readonly #pins = new Pins();
  /** The KV hashes that were computed during recent compactions. */
  readonly #hashes: CompactionHashes;
  #index!: KeyIndex;
  #records!: Records;
  #meta!: MetaBucket;
  #compactor!: Compactor;
  #revision!: number;
  #isWriting = false;
  /**
   * A promise that settles when the current write transaction ends. Set only while that transaction is paused between
   * two slices.
   */
  #suspension: Promise<void> | undefined;
  /** The reads of `betweenWrites` that wait for the suspended write transaction to end. */
  readonly #waitingReads: (() => void)[] = [];
  /** Maximum number of keys that a write transaction reads or deletes before it yields to the event loop. */
  readonly sliceKeys: number;
  /** The index that `prepareReload` has built for the next `reload`. */
  #prepared: RestoredIndex | undefined;
  readonly #eventsOf = (revision: number) => this.eventsFrom(revision, 0);
  /**
   * A listener that is called for every change of a key, but not for `reload`. It is set while any prefix quota exists.
   */
  onResize: ResizeListener | undefined = undefined;

  /** Loads the store from the backend, and resumes an interrupted compaction. */
  static open(parts: StoreParts, options: StoreOptions = {}): MvccStore {
    return new MvccStore(parts, options);
  }

  private constructor(parts: StoreParts, options: StoreOptions) {
    const { backend } = parts;
    this.#parts = parts;
    const { restored, ...settings } = options;
    this.#options = settings;
    this.sliceKeys = options.sliceKeys ?? 2048;
    backend.beforeCommit(() => this.#suspension ?? true);
    this.#prepared = restored;
    this.#rangeTimer = new SampledTimer(() => parts.clock.nowMs());
    this.#hashes = new CompactionHashes(parts.log);
    this.#metrics = declareStoreMetrics(parts.metrics, {
      keys: () => this.keyCount,
      currentRevision: () => this.#revision,
      compactRevision: () => this.compactRevision,
      sizeBytes: () => backend.sizeBytes,
      sizeInUseBytes: () => backend.sizeInUseBytes,
      openReads: () => this.#pins.size,
    });
    this.#load();
  }

  /**
   * Builds, in slices, the key index for the content that is about to replace the backend's, so that the later `reload`
   * returns at once.
   */
  async prepareReload(view: BackendView): Promise<void> {
    this.#prepared = await restoreIndexInSlices(view, this.#parts.clock);
  }

  /** Reloads everything after a snapshot has replaced the backend's content. Sliced ranges in progress continue. */
  reload(): void {
    assert(!this.#isWriting, "the store is replaced inside a write transaction");
    this.#compactor.stop();
    this.#records.retire();
    this.#hashes.clear();
    this.#load();
  }

  #load(): void {
    const { backend } = this.#parts;
    const { cacheBytesMax = 16 * 1024 * 1024, compactionPauseMs = 2, compactionBatchMax = 1000 } = this.#options;
    const restored = this.#prepared ?? restoreIndex(backend);
    this.#prepared = undefined;
    this.#index = restored.index;
    this.#records = new Records(backend, cacheBytesMax);
    this.#meta = new MetaBucket(backend);
    const stored = { ...this.#parts, index: this.#index, meta: this.#meta, sliceKeys: this.sliceKeys };
    this.#compactor = new Compactor(
      { ...stored, pins: this.#pins, metrics: this.#metrics, hashes: this.#hashes },
      { pauseMs: compactionPauseMs, batchMax: compactionBatchMax, isDeferred: this.#options.defersCompaction },
    );
    this.#revision = Math.max(1, restored.revision, this.compactRevision);
    this.#compactor.resume();
  }

  /** The revision of the last change or revision bump; 1 for an empty store. */
  get currentRevision(): number {
    return this.#revision;
  }

  /** Revision of the last compaction, below which nothing can be read; 0 before the first. */
  get compactRevision(): number {
    return this.#compactor.compactRevision;
  }

  /**
   * Whether a sliced write transaction is paused between two slices. During the pause, key and byte counts include its
   * changes so far, but reads do not.
   */
  get isWriteSuspended(): boolean {
    return this.#suspension !== undefined;
  }

  /**
   * Runs `read` now or, if a sliced write is suspended, right after that write ends. Use it to read state that writes
   * change in place, such as a lease's keys.
   */
  betweenWrites<Result>(read: () => Result): Promise<Result> {
    const suspension = this.#suspension;
    if (suspension === undefined) return Promise.resolve(read());
    return new Promise((resolve, reject) => {
      this.#waitingReads.push(() => resolve(read()));
      suspension.catch(reject);
    });
  }

  /** Number of keys that exist now. */
  get keyCount(): number {
    return this.#index.liveCount;
  }

  /** The Raft index of the last applied entry. It is staged in the backend together with that entry's changes. */
  get appliedIndex(): number {
    return this.#meta.appliedIndex;
  }

  /** Raft term of the last applied entry. */
  get appliedTerm(): number {
    return this.#meta.appliedTerm;
  }

  /**
   * Stages the last applied index and term. Call it in the event loop turn of the entry's changes, so that both are in
   * one commit.
   */
  setApplied(index: number, term: number): void {
    this.#meta.setApplied(index, term);
  }

  /** Reads a range in one step. Use it only for ranges with few keys. */
  range(request: RangeRequest): RangeResult | Failure {
    const { ranges, rangeSeconds, failedRangeSeconds } = this.#metrics;
    ranges.inc();
    const begunMs = this.#rangeTimer.begin();
    const result = this.rangeAt(this.#revision, request);
    (isFailure(result) ? failedRangeSeconds : rangeSeconds).observe(this.#rangeTimer.end(begunMs));
    return result;
  }

  /**
   * Reads a range for a transaction, with `current` as the current revision. The caller must count the range in the
   * metrics.
   */
  rangeAt(current: number, request: RangeRequest): RangeResult | Failure {
    const plan = planRange(request, { current, compacted: this.compactRevision, isIndexAhead: this.isWriteSuspended });
    if (isFailure(plan)) return plan;
    if (isSingleKey(request.rangeEnd) && !plan.countOnly && !plan.keysOnly && plan.keep === undefined) {
      const found = this.#index.get(request.key, plan.revision);
      const kvs = found === undefined ? [] : [this.#records.at(found)];
      return { revision: current, kvs, more: false, count: kvs.length };
    }
    const cursor = new RangeCursor({ index: this.#index, records: this.#records }, plan, () => {});
    const kvs: Uint8Array[] = [];
    while (!cursor.done) for (const kv of cursor.next(wholeRange)) kvs.push(kv);
    return { revision: current, kvs, more: cursor.more, count: cursor.count };
  }

  /** Returns the records of an interval as a write transaction at `revision` sees them. */
  *recordsInSlices({ start, end }: KeyInterval, revision: number): Slices<Uint8Array[]> {
    const records: Uint8Array[] = [];
    const add = (main: number, sub: number) => records.push(this.#records.oneOfMany({ main, sub })) > 0;
    for (let from: Uint8Array | undefined = start; ; yield) {
      from = this.#index.scan({ start: from, end }, { revision, keysMax: this.sliceKeys }, add);
      if (from === undefined) return records;
    }
  }

  /** Opens a cursor that reads a range in slices. The caller must read the cursor to its end or close it. */
  openRange(request: RangeRequest): RangeCursor | Failure {
    const { ranges, rangeSeconds, failedRangeSeconds } = this.#metrics;
    const { clock } = this.#parts;
    ranges.inc();
    const begunMs = clock.nowMs();
    const observe = (seconds: Histogram) => seconds.observe((clock.nowMs() - begunMs) / 1000);
    const cursor = this.#openCursor(request, () => observe(rangeSeconds));
    if (isFailure(cursor)) observe(failedRangeSeconds);
    return cursor;
  }

  /** Like `openRange`, but does not update the metrics. For transactions, which count their own ranges. */
  openRangeUncounted(request: RangeRequest): RangeCursor | Failure {
    return this.#openCursor(request, () => {});
  }

  #openCursor(request: RangeRequest, onClose: () => void): RangeCursor | Failure {
    const source = this.readSource;
    const { current, compacted } = source;
    const plan = planRange(request, { current, compacted, isIndexAhead: this.isWriteSuspended });
    return isFailure(plan) ? plan : new RangeCursor(source, plan, onClose);
  }

  /** The store's present parts and revisions, for a read that begins in this turn and proceeds in slices. */
  get readSource(): ReadSource {
    const index = this.#index;
    const isAt = (revision: number) => index === this.#index && revision === this.#revision && !this.isWriteSuspended;
    const { currentRevision: current, compactRevision: compacted } = this;
    return { index, records: this.#records, clock: this.#parts.clock, pins: this.#pins, current, compacted, isAt };
  }

  /** Returns the key's record at a revision, by default the current one; `undefined` where the key does not exist. */
  get(key: Uint8Array, revision = this.#revision): Uint8Array | undefined {
    const found = this.#index.get(key, revision);
    return found === undefined ? undefined : this.#records.at(found);
  }

  /** Returns a page of the keys that are deleted now. It reads only the key index. */
  deletedKeys(request: DeletedKeysRequest): DeletedKeys {
    return deletedKeys(this.#index, request);
  }

  /** Returns the newest state of a key, `undefined` when it does not exist. */
  newest(key: Uint8Array): KeyState | undefined {
    const state = this.#index.newest(key);
    if (this.isWriteSuspended && state !== undefined && state.modRevision > this.#revision)
      return this.#storedState(key);
    return state?.dead === false ? state : undefined;
  }

  /**
   * Reads a key's state at the current revision from its record. This is needed while a suspended write has already put
   * newer changes in the index.
   */
  #storedState(key: Uint8Array): KeyState | undefined {
    const found = this.#index.get(key, this.#revision);
    return found === undefined ? undefined : stateOfRecord(this.#records.at(found), found.sub);
  }

  /** Returns the current number of keys in an interval, without scanning them. */
  countKeys(interval: KeyInterval): number {
    return this.#index.count(interval);
  }

  /** Whether a compaction is running or queued, and so has not yet freed its space. */
  get isCompacting(): boolean {
    return this.#compactor.isBusy;
  }

  /** Stops throttling the compactions that are running or queued. Resolves when they have ended; never rejects. */
  hurryCompaction(): Promise<void> {
    return this.#compactor.hurry();
  }

  /** The sizes of the keys and of their history. */
  get sizes(): StoreSizes {
    return new StoreSizes(this.#index);
  }

  /**
   * Returns the interval's live key at zero-based position `n`, or undefined if there is none. The cost is independent
   * of `n`.
   */
  keyAt({ start, end }: KeyInterval, n: number): Uint8Array | undefined {
    const key = this.#index.keyOfRank(this.#index.rank(start) + n);
    return key !== undefined && (end === undefined || compareBytes(key, end) < 0) ? key : undefined;
  }

  /**
   * Calls `test` on the record of each key in an interval, until it returns false. Returns whether all records passed,
   * and how many were tested.
   */
  every(interval: KeyInterval, test: (record: Uint8Array) => boolean): { holds: boolean; count: number } {
    let holds = true;
    let count = 0;
    this.#index.scan(interval, { revision: this.#revision }, (main, sub) => {
      count++;
      holds = test(this.#records.oneOfMany({ main, sub }));
      return holds;
    });
    return { holds, count };
  }

  /** Runs a write transaction and returns its revision and events, `undefined` when it changed nothing. */
  write(leases: LeaseAttachments, change: (txn: WriteTxn) => void): AppliedEvents | undefined {
    const txn = this.#begin(leases);
    change(txn);
    return this.#end(txn);
  }

  /**
   * Like `write`, but yields whenever `change` yields. The caller must run the generator to its end. Until then, no
   * other write may begin, and backend commits wait. If `change` throws after it has yielded, the waiting commits fail.
   */
  *writeInSlices(leases: LeaseAttachments, change: (txn: WriteTxn) => Slices<void>): Slices<AppliedEvents | undefined> {
    const txn = this.#begin(leases);
    const slices = change(txn);
    if (slices.next().done === true) return this.#end(txn);
    let settle!: { resolve(): void; reject(error: unknown): void };
    const suspension = new Promise<void>((resolve, reject) => {
      settle = { resolve, reject };
    });
    suspension.catch(() => {});
    try {
      do {
        this.#suspension = suspension;
        yield;
        this.#suspension = undefined;
      } while (slices.next().done !== true);
    } catch (error) {
      this.#suspension = suspension;
      settle.reject(error);
      throw error;
    }
    settle.resolve();
    const applied = this.#end(txn);
    for (const read of this.#waitingReads.splice(0)) read();
    return applied;
  }

  #begin(leases: LeaseAttachments): WriteTxn {
    assert(!this.#isWriting, "a write transaction is begun inside another");
    this.#isWriting = true;
    return new WriteTxn({
      index: this.#index,
      records: this.#records,
      leases,
      revision: this.#revision,
      tally: this.tally(),
      sliceKeys: this.sliceKeys,
      onResize: this.onResize,
      eventsOf: this.#eventsOf,
    });
  }

  #end(txn: WriteTxn): AppliedEvents | undefined {
    this.#isWriting = false;
    txn.tally.end();
    const applied = txn.end();
    if (applied !== undefined) this.#revision = applied.revision;
    return applied;
  }

  /** Returns a counter for the operations of one transaction. Call its `end` to update the metrics. */
  tally(): OperationTally {
    return new OperationTally(this.#metrics);
  }

  /** Returns why a compaction at this revision would be refused, `undefined` when it would not. */
  checkCompact(revision: number): Failure | undefined {
    if (revision <= this.compactRevision || revision <= 0) return failure("compacted");
    return revision > this.#revision ? failure("futureRevision") : undefined;
  }

  /**
   * Discards the history that no read at or above the revision needs. It takes effect at once. The space is reclaimed
   * in the background, and `done` resolves when that is durable.
   */
  compact(revision: number): { readonly done: Promise<void> } | Failure {
    return this.checkCompact(revision) ?? { done: this.#compactor.compact(revision) };
  }

  /** Advances the revision without a change, and compacts up to it. Watchers must be resynchronized afterwards. */
  bumpRevision(by: number, { isMarked = false } = {}): void {
    this.#revision += by;
    if (isMarked) markRevision(this.#parts.backend, this.#revision, this.#index);
    void this.#compactor.compact(this.#revision);
  }

  /**
   * Runs the newest of the compactions that were deferred because of `defersCompaction`. Resolves when its result is
   * durable.
   */
  runDeferredCompaction(): Promise<void> {
    return this.#compactor.runScheduled();
  }

  /** The KV hashes that were computed during the most recent compactions, newest first (see `CompactionHashes`). */
  get compactionHashes(): readonly HashKv[] {
    return this.#hashes.newestFirst;
  }

  /**
   * Returns etcd's HashKV at a revision, or at the current revision if `revision` is 0. For the revision of a
   * compaction, it returns the hash that was computed before that compaction, if that hash is still kept. Rejects if
   * too many hashes are queued, or if `isWanted` returns false when this hash is about to start.
   */
  hashKv(revision: number, isWanted?: () => boolean): Promise<HashKv | Failure> {
    return this.#hashing.run(() => this.#hashKv(revision), isWanted);
  }

  async #hashKv(revision: number): Promise<HashKv | Failure> {
    const taken = this.#hashes.at(revision);
    if (taken !== undefined) return { ...taken, currentRevision: this.#revision };
    const { backend, clock } = this.#parts;
    const index = this.#index;
    const parts = { backend, clock, index, pins: this.#pins, metrics: this.#metrics, sliceKeys: this.sliceKeys };
    const outcome = await hashKv(parts, { revision, current: this.#revision, compacted: this.compactRevision });
    // If a snapshot replaced the content during the hash, the result describes neither state, so hash again.
    return index === this.#index ? outcome : this.#hashKv(revision);
  }

  /** Computes etcd's Hash over the whole backend, not only the keys. It queues and rejects like `hashKv`. */
  async hash(isWanted?: () => boolean): Promise<number> {
    const startMs = this.#parts.clock.nowMs();
    const hash = await this.#hashing.run(() => hashStore(this.#parts), isWanted);
    this.#metrics.hashSeconds.observe((this.#parts.clock.nowMs() - startMs) / 1000);
    return hash;
  }

  /** Returns historical events for watchers: see `WatchHistory`. */
  history(fromRevision: number, toRevision: number, limit: number): readonly RevisionEvents[] {
    const range = { fromRevision, toRevision: Math.min(toRevision, this.#revision), limit };
    return readHistory({ backend: this.#parts.backend, records: this.#records }, range);
  }

  /** Returns the events of one revision, starting at sub revision `sub`. They are read lazily during iteration. */
  eventsFrom(revision: number, sub: number): Iterable<PlacedEvent> {
    return eventsOfRevision({ backend: this.#parts.backend, records: this.#records }, revision, sub);
  }

  /** Keeps a revision and all later ones readable until the returned function is called: see `WatchHistory`. */
  pin(revision: number): () => void {
    return this.#pins.pin(revision);
  }

  /**
   * Returns the key's record at `modRevision - 1`; `undefined` if the key did not exist then, or that revision is below
   * `floor`.
   */
  prevKv(key: Uint8Array, modRevision: number, floor = this.compactRevision): Uint8Array | undefined {
    if (modRevision - 1 < Math.max(1, floor)) return undefined;
    this.#metrics.ranges.inc();
    return this.get(key, modRevision - 1);
  }

  /** Visits every live key that has a lease, so that a restart can attach it again. */
  forEachLeased(visit: (record: Uint8Array) => void): void {
    this.#index.scanLeased((revision) => visit(this.#records.oneOfMany(revision)));
  }

  /** Stops the store's background work. It does not close the backend, which the caller owns. */
  close(): void {
    this.#compactor.stop();
  }
}

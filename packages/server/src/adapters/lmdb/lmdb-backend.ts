/**
 * The backend on LMDB, in stored format 2 (ADR 0015). A commit is usually one transaction on LMDB's write thread: the
 * event loop encodes and queues the writes, and that thread updates the tree and syncs the file. A power cut loses at
 * most the commit in flight.
 *
 * Damage is reported, never served: the file is verified before LMDB maps it, and every record when it is read.
 */

import { assert } from "../../lib/assert.ts";
import { successor } from "../../lib/bytes.ts";
import { messageWithShortage } from "../../lib/shortage.ts";
import {
  type Backend,
  type BackendEntry,
  type BackendPair,
  type BackendView,
  type Bucket,
  buckets,
  type CommitBarrier,
  type InstallHooks,
  type Replacements,
  type SliceRange,
  StoreCorruptionError,
  type VisitEntry,
} from "../../ports/index.ts";
import { BackendOverlay, CommitQueue, stageLast } from "../../storage/backend/index.ts";
import { nextTurn, sleep } from "../os/real-timers.ts";
import type { CommitTimes } from "./commit.ts";
import { compressionFromBytes } from "./compression.ts";
import {
  assertSpace,
  bytesInUseOf,
  type Environment,
  manifestOf,
  openEnvironment,
  sparseBytesOf,
  statsOf,
} from "./environment.ts";
import type { OverflowCheck } from "./file/index.ts";
import { OnlineCopy } from "./online-copy.ts";
import { ReceivedStores } from "./received-stores.ts";
import { allBuckets, pageBytes } from "./record-format.ts";
import { RecordReader } from "./record-reader.ts";
import { beginGeneration, generationPath, prepareStore } from "./store-directory.ts";
import { moveStore, removeStore, syncStore } from "./store-files.ts";
import type { VerifyOptions } from "./verify-store.ts";
import { onlyAppendsKeys, removeUncommitted, writeLayer } from "./write-layer.ts";
import { type StoreFileOptions, writeStoreFile } from "./write-store-file.ts";

const everything: SliceRange = { start: new Uint8Array(0), limit: Number.POSITIVE_INFINITY };
const scanSliceEntries = 1000;
const checkRetryMs = 1000;
/**
 * File size from which a store received from the leader is compressed. The threshold is low, because a copy that is
 * larger than the leader's store could exceed the quota.
 */
const receivedCompressionFromBytes = 32 * 1024 * 1024;

/** The file sizes at which a store changes its behaviour; tests lower them. */
export type StoreThresholds = VerifyOptions & StoreFileOptions;
const defaultThresholds: StoreThresholds = { largeFromBytes: 64 * 1024 * 1024, compressionFromBytes };

/**
 * A backend that stores its data with LMDB in a dedicated directory. `LmdbBackend.open` acquires the directory, and
 * `close` releases it.
 */
export class LmdbBackend implements Backend {
  /**
   * Number of bytes of the file that are exempt from the quota. LMDB copies each changed page and keeps the old one for
   * two more commits, so even a nearly empty store has about twenty pages. The exemption matters only for quotas of a
   * few pages, which people set to try out the NOSPACE alarm.
   */
  readonly spareBytes = 64 * 1024;
  readonly replacements: Replacements;
  sparseBytes: number;
  readonly sharing = {
    staged: (bucket: Bucket, key: Uint8Array) => this.#overlay.get(bucket, key) ?? undefined,
    // While the view is open, LMDB reuses no page of the current commit or of any later one.
    open: () => ({ file: this.#environment.file, close: this.view().close }),
  };
  readonly #path: string;
  readonly #thresholds: StoreThresholds;
  readonly #times: CommitTimes | undefined;
  #overlay = new BackendOverlay();
  /**
   * One promise per open view, which resolves when the view is closed. An environment stays open until its views are
   * closed.
   */
  readonly #views = new Set<Promise<void>>();
  /** One promise per replaced environment, which resolves when its views are closed and its files are removed. */
  readonly #retired = new Set<Promise<void>>();
  readonly #beforeCommit: (() => boolean | Promise<void>)[] = [];
  readonly #onCorruption: ((error: StoreCorruptionError) => void)[] = [];
  #barrier: CommitBarrier | undefined;
  readonly #commits = new CommitQueue(() => this.#flush());
  #generation: number;
  #environment: Environment;
  #reader: RecordReader;
  #corruption: StoreCorruptionError | undefined;
  /**
   * The error that blocks all further commits: a commit failed, or it is unknown which generation a restart would open.
   */
  #failure: Error | undefined;
  #closed = false;
  #sizeBytes: number | undefined;
  #sizeInUseBytes: number | undefined;
  /** The end of the queue of defragmentations and replacements, which run one at a time. */
  #lastExchange = Promise.resolve();
  /** Aborts the running defragmentation and all queued ones. */
  #interruption = new AbortController();
  #copy: OnlineCopy | undefined;
  /** The background check of a large store's overflow pages; undefined when none is running. */
  #check: { readonly done: Promise<void>; readonly stop: AbortController } | undefined;

  /**
   * Opens the store in a directory, creating or migrating it as needed. Throws `StoreCorruptionError` if the store is
   * corrupt.
   */
  static open(path: string, times?: CommitTimes, thresholds = defaultThresholds): LmdbBackend {
    const backend = new LmdbBackend(path, times, thresholds);
    try {
      removeUncommitted(backend.#environment);
      // Scan the small buckets to verify them, because a corrupt key would otherwise look like a missing one. The two
      // large buckets are scanned by their owners at every start.
      for (const bucket of allBuckets)
        if (bucket !== buckets.key && bucket !== buckets.v2) backend.scan(bucket, () => {});
    } catch (error) {
      void backend.close();
      throw error;
    }
    return backend;
  }

  private constructor(path: string, times: CommitTimes | undefined, thresholds: StoreThresholds) {
    this.#path = path;
    this.#times = times;
    this.#thresholds = thresholds;
    const { generation, pendingCheck, packedLeaves } = prepareStore(path, thresholds);
    this.#generation = generation;
    this.#environment = openEnvironment(generationPath(path, this.#generation), packedLeaves);
    this.sparseBytes = sparseBytesOf(this.#environment);
    this.#reader = new RecordReader(this.#environment, { corrupt: (reason) => this.reportCorruption(reason) });
    const received = new ReceivedStores(path, {
      compressionFromBytes: Math.min(thresholds.compressionFromBytes, receivedCompressionFromBytes),
    });
    this.replacements = {
      write: (name, content) => received.write(name, content),
      names: () => received.names(),
      install: async (name, hooks) => this.#install(received.verified(name), hooks),
      remove: (name) => received.remove(name),
    };
    const stop = new AbortController();
    this.#check = pendingCheck && { done: this.#runCheck(pendingCheck, stop.signal), stop };
  }

  get openViews(): number {
    return this.#views.size;
  }

  get defersDeletes(): boolean {
    return this.#check !== undefined || this.#copy !== undefined;
  }

  get stagedBytes(): number {
    return this.#overlay.stagedBytes;
  }

  /** The size of the data file. It is cached between commits, because the quota check reads it for every request. */
  get sizeBytes(): number {
    this.#sizeBytes ??= pageBytes * (statsOf(this.#environment.root).lastPageNumber + 1);
    return this.#sizeBytes;
  }

  get sizeInUseBytes(): number {
    // Cap the result at the file size, because the page counts may already include the commit in flight, whereas the
    // cached size does not.
    this.#sizeInUseBytes ??= Math.min(this.sizeBytes, bytesInUseOf(this.#environment));
    return this.#sizeInUseBytes;
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    this.#assertReadable();
    const staged = this.#overlay.get(bucket, key);
    return staged === undefined ? this.#reader.get(bucket, key) : (staged ?? undefined);
  }

  peek(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    this.#assertReadable();
    const staged = this.#overlay.get(bucket, key);
    return staged === undefined ? this.#reader.peek(bucket, key) : (staged ?? undefined);
  }

  slice(bucket: Bucket, range: SliceRange): BackendEntry[] {
    this.#assertReadable();
    return this.#overlay.slice(bucket, range, (wanted) => this.#reader.slice(bucket, wanted));
  }

  scan(bucket: Bucket, visit: VisitEntry, options: Pick<SliceRange, "omitsValues"> = {}): void {
    this.#assertReadable();
    // A small store ignores `omitsValues` and reads the values anyway, so that corruption is detected at startup
    // instead of by a later request.
    const omitsValues = options.omitsValues === true && this.sizeBytes >= this.#thresholds.largeFromBytes;
    if (!this.#overlay.holds(bucket)) return void this.#reader.scan(bucket, { ...everything, omitsValues }, visit);
    for (let { start } = everything; ; ) {
      const entries = this.slice(bucket, { start, limit: scanSliceEntries });
      for (const { key, value } of entries) visit(key, value);
      if (entries.length < scanSliceEntries) return;
      start = successor(entries.at(-1)!.key);
    }
  }

  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void {
    this.#assertOpen();
    this.#overlay.stage(bucket, key, value);
  }

  delete(bucket: Bucket, key: Uint8Array): void {
    this.#assertOpen();
    this.#overlay.stage(bucket, key, null);
  }

  beforeCommit(run: () => boolean | Promise<void>): void {
    this.#beforeCommit.push(run);
  }

  setCommitBarrier(barrier: CommitBarrier): void {
    this.#barrier = barrier;
  }

  commit(): Promise<void> {
    return this.#commits.commit();
  }

  onCorruption(listener: (error: StoreCorruptionError) => void): void {
    this.#onCorruption.push(listener);
  }

  reportCorruption(reason: string): StoreCorruptionError {
    if (this.#corruption !== undefined) return this.#corruption;
    const error = new StoreCorruptionError(this.#environment.file, reason);
    this.#corruption = error;
    for (const listener of this.#onCorruption) listener(error);
    return error;
  }

  view(): BackendView {
    this.#assertReadable();
    return this.#viewOf(this.#environment);
  }

  #viewOf(environment: Environment): BackendView {
    const { root } = environment;
    const transaction = root.useReadTransaction();
    const { uncommittedFrom } = manifestOf(environment, { transaction });
    let closed = () => {};
    const closing = new Promise<void>((resolve) => {
      closed = resolve;
    });
    this.#views.add(closing);
    const reader = new RecordReader(environment, {
      transaction,
      uncommittedFrom,
      corrupt: (reason) => this.reportCorruption(reason),
    });
    return {
      get: (bucket, key) => reader.get(bucket, key),
      slice: (bucket, range) => reader.slice(bucket, range),
      scan: (bucket, range, visit) => reader.scan(bucket, range, visit),
      close: () => {
        if (!this.#views.delete(closing)) return;
        // If the environment is already closed, it has ended this transaction itself.
        if (root.isOperational()) transaction.done();
        closed();
      },
    };
  }

  /**
   * Copies the records into a new file while commits continue. Commits wait only for the last few changes and the file
   * swap.
   */
  defragment(): Promise<void> {
    const { signal } = this.#interruption;
    return this.#exchange(async () => {
      signal.throwIfAborted();
      await assertSpace(this.#path, { bytes: this.sizeInUseBytes - this.sparseBytes, operation: "defragment" });
      const copy = new OnlineCopy({ reader: this.#reader, compresses: this.#compresses, signal });
      this.#copy = copy;
      const swap = async (environment: Environment, directory: string) => {
        await copy.catchUp(environment);
        await this.#commits.exclusively(async () => {
          await copy.copyChanges(environment);
          await this.#swap(environment, { directory });
        });
      };
      await this.#withNextGeneration((directory) => copy.writeFile(directory), swap).finally(() => {
        this.#copy = undefined;
      });
    });
  }

  replace(content: AsyncIterable<BackendPair>, onReplaced?: () => void): Promise<void> {
    this.#interrupt("the store is being replaced");
    const write = (directory: string) => writeStoreFile(directory, content, this.#thresholds);
    const swap = (environment: Environment, directory: string) =>
      this.#swap(environment, { directory, onSwapped: () => this.#dropStaged(onReplaced) });
    return this.#exchange(() => this.#commits.exclusively(() => this.#withNextGeneration(write, swap)));
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#interrupt("the store is being closed");
    this.#check?.stop.abort();
    await Promise.all([this.#check?.done, this.#lastExchange]);
    await Promise.all(this.#retired);
    await this.#commits.exclusively(() => this.#environment.root.close());
  }

  get #compresses(): boolean {
    return this.sizeBytes >= this.#thresholds.compressionFromBytes;
  }

  #install(directory: string, { prepare, onReplaced }: InstallHooks): Promise<void> {
    this.#interrupt("the store is being replaced");
    const onSwapped = () => this.#dropStaged(onReplaced);
    return this.#exchange(() =>
      this.#withEnvironment(directory, async (environment) => {
        const view = this.#viewOf(environment);
        try {
          await prepare?.(view);
        } finally {
          view.close();
        }
        await this.#commits.exclusively(() => this.#swap(environment, { directory, onSwapped }));
      }),
    );
  }

  #dropStaged(onReplaced: (() => void) | undefined): void {
    this.#overlay = new BackendOverlay();
    onReplaced?.();
  }

  #interrupt(reason: string): void {
    this.#interruption.abort(new Error(`the defragmentation was interrupted: ${reason}`));
    this.#interruption = new AbortController();
  }

  /**
   * Queues `work`, which replaces the data file. Resolves when `work` is done and, if no view is open, the old file is
   * removed.
   */
  #exchange(work: () => Promise<void>): Promise<void> {
    const done = this.#lastExchange.then(async () => {
      await Promise.all(this.#retired);
      this.#assertOpen();
      await work();
      if (this.#views.size === 0) await Promise.all(this.#retired);
    });
    this.#lastExchange = done.catch(() => {});
    return done;
  }

  /**
   * Calls `write` to create the next generation of the store's directory, and `swap` to activate it. Removes the new
   * directory if either fails.
   */
  async #withNextGeneration(
    write: (directory: string) => Promise<void>,
    swap: (environment: Environment, directory: string) => Promise<void>,
  ): Promise<void> {
    const directory = beginGeneration(this.#path, this.#generation + 1);
    try {
      await write(directory);
      await syncStore(directory);
      await this.#withEnvironment(directory, (environment) => swap(environment, directory));
    } catch (error) {
      await removeStore(directory);
      throw error;
    }
  }

  /**
   * Opens the LMDB environment in `directory` and passes it to the `swap` callback. Closes it afterwards, unless `swap`
   * has made it the active one.
   */
  async #withEnvironment(directory: string, swap: (environment: Environment) => Promise<void>): Promise<void> {
    const environment = openEnvironment(directory);
    try {
      await swap(environment);
    } finally {
      if (this.#environment.root !== environment.root && environment.root.isOperational())
        await environment.root.close();
    }
  }

  /** Makes a synced store the next generation and reads from it, then calls `onSwapped`. Commits must be blocked. */
  async #swap(
    next: Environment,
    { directory, onSwapped }: { directory: string; onSwapped?: () => void },
  ): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    const path = generationPath(this.#path, this.#generation + 1);
    const moved = await moveStore(next, { from: directory, to: path }, (failure) => {
      this.#failure = failure;
    });
    this.#check?.stop.abort();
    this.#retire(this.#environment, generationPath(this.#path, this.#generation));
    this.#generation++;
    this.#environment = moved;
    this.#reader = new RecordReader(this.#environment, { corrupt: (reason) => this.reportCorruption(reason) });
    this.#measureAgain();
    onSwapped?.();
  }

  /**
   * Closes and removes an environment once its views are closed. Commits do not wait for the removal, but the next
   * defragmentation or replacement (`#exchange`) does.
   */
  #retire(environment: Environment, path: string): void {
    const gone = Promise.all([...this.#views, this.#check?.done])
      .then(() => removeStore(path, () => environment.root.close()))
      .finally(() => this.#retired.delete(gone));
    this.#retired.add(gone);
  }

  /**
   * Runs the check of the overflow pages to completion. Retries after failures that are unrelated to the file's
   * content, such as running out of file descriptors.
   */
  async #runCheck(check: OverflowCheck, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        const damage = await check.run(signal);
        if (damage !== undefined && !signal.aborted) this.reportCorruption(damage);
        break;
      } catch {
        await sleep(checkRetryMs, signal);
      }
    }
    this.#check = undefined;
  }

  async #flush(): Promise<void> {
    this.#assertReadable();
    if (this.#failure !== undefined) throw this.#failure;
    for (let staged = stageLast(this.#beforeCommit); staged !== true; staged = stageLast(this.#beforeCommit))
      await (staged === false ? nextTurn() : staged);
    // Refuse to commit after corruption was found: the entry that hit it while being applied may be only partly staged.
    if (this.#corruption !== undefined) throw this.#corruption;
    const layer = this.#overlay.freeze();
    const { stagedBytes } = this;
    await this.#barrier?.();
    if (this.#check !== undefined && !onlyAppendsKeys(this.#environment, layer)) {
      await this.#check.done;
      this.#assertReadable();
    }
    if (stagedBytes > 0) await assertSpace(this.#path, { bytes: 2 * stagedBytes, operation: "commit" });
    await writeLayer(this.#environment, layer, { compresses: this.#compresses, times: this.#times }).catch(
      (cause: unknown) => {
        this.#failure = new Error(`could not write to ${this.#environment.file}`, { cause });
        this.#failure.message = messageWithShortage(this.#failure);
        throw this.#failure;
      },
    );
    this.#copy?.committed(layer);
    this.#measureAgain();
    this.#overlay.release();
  }

  /** Call it between commits: the count of packed leaves already includes the one in flight. */
  #measureAgain(): void {
    this.#sizeBytes = this.#sizeInUseBytes = undefined;
    this.sparseBytes = sparseBytesOf(this.#environment);
  }

  #assertOpen(): void {
    assert(!this.#closed, "the backend is closed");
  }

  #assertReadable(): void {
    this.#assertOpen();
    if (this.#corruption !== undefined) throw this.#corruption;
  }
}

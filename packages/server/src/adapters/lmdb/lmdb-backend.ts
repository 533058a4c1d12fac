/**
 * The live store on LMDB, in stored format 2 (ADR 0015). Staged writes go to LMDB's write thread in one transaction per commit: the event
 * loop encodes and queues them, the write thread updates the tree and syncs the file. A power cut loses at most the commit in flight.
 *
 * Damage is reported, never served: the file is verified before LMDB maps it, and every record when it is read.
 */
import { rmSync } from "node:fs";
import { open as openFile, rename, rm } from "node:fs/promises";
import { setImmediate as nextTurn } from "node:timers/promises";
import { BackendOverlay, CommitQueue, stageLast } from "../../backend/index.ts";
import { assert } from "../../lib/assert.ts";
import { successor } from "../../lib/bytes.ts";
import {
  type Backend,
  type BackendEntry,
  type BackendPair,
  type BackendView,
  type Bucket,
  buckets,
  type SliceRange,
  StoreCorruptionError,
  type VisitEntry,
} from "../../ports/index.ts";
import type { CommitTimes } from "./commit.ts";
import { assertSpace, dataFileOf, type Environment, openEnvironment, pagesOf, statsOf } from "./environment.ts";
import { metaPages } from "./file/index.ts";
import { allBuckets, pageBytes } from "./record-format.ts";
import { RecordReader } from "./record-reader.ts";
import { beginGeneration, generationPath, prepareStore } from "./store-directory.ts";
import { writeLayer } from "./write-layer.ts";
import { writeStoreFile } from "./write-store-file.ts";

const everything: SliceRange = { start: new Uint8Array(0), limit: Number.POSITIVE_INFINITY };
const scanSliceEntries = 1000;

/** The live store in a directory of its own; `LmdbBackend.open` acquires it, `close` releases it. */
export class LmdbBackend implements Backend {
  /**
   * LMDB writes each changed page anew and keeps the old one for two more commits, so a nearly empty store has about twenty pages. That
   * matters only with quotas of a few pages, which people set to try the alarm.
   */
  readonly spareBytes = 64 * 1024;
  readonly #path: string;
  readonly #times: CommitTimes | undefined;
  #overlay = new BackendOverlay();
  /** Open views; an environment stays open until its views are closed. */
  readonly #views = new Set<Promise<void>>();
  /** Replaced environments that wait for their views. */
  readonly #retired = new Set<Promise<void>>();
  readonly #beforeCommit: (() => boolean)[] = [];
  readonly #onCorruption: ((error: StoreCorruptionError) => void)[] = [];
  readonly #commits = new CommitQueue(() => this.#flush());
  #generation: number;
  #environment: Environment;
  #reader: RecordReader;
  #corruption: StoreCorruptionError | undefined;
  /** Set when it is unknown which generation a restart would open; nothing may be committed then. */
  #failedSwap: Error | undefined;
  #closed = false;
  #sizeBytes: number | undefined;

  /** Opens the store in a directory, creating or migrating it as needed. Throws `StoreCorruptionError` when it is damaged. */
  static open(path: string, times?: CommitTimes): LmdbBackend {
    const backend = new LmdbBackend(path, times);
    try {
      // A damaged key would pass for a missing one. The two large buckets are read in full by their owners at every start.
      for (const bucket of allBuckets)
        if (bucket !== buckets.key && bucket !== buckets.v2) backend.scan(bucket, () => {});
    } catch (error) {
      void backend.close();
      throw error;
    }
    return backend;
  }

  private constructor(path: string, times: CommitTimes | undefined) {
    this.#path = path;
    this.#times = times;
    this.#generation = prepareStore(path);
    this.#environment = openEnvironment(generationPath(path, this.#generation));
    this.#reader = new RecordReader(this.#environment, { corrupt: (reason) => this.reportCorruption(reason) });
  }

  get stagedBytes(): number {
    return this.#overlay.stagedBytes;
  }

  /** Cached between commits, because the quota check reads it for every request. */
  get sizeBytes(): number {
    this.#sizeBytes ??= pageBytes * (statsOf(this.#environment.root).lastPageNumber + 1);
    return this.#sizeBytes;
  }

  get sizeInUseBytes(): number {
    const stats = statsOf(this.#environment.root);
    let pages = metaPages + pagesOf(stats) + pagesOf(stats.free);
    for (const database of this.#environment.databases.values()) pages += pagesOf(statsOf(database));
    // The page counts may already include the commit in flight, the cached size does not.
    return Math.min(this.sizeBytes, pages * pageBytes);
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

  scan(bucket: Bucket, visit: VisitEntry): void {
    this.#assertReadable();
    if (!this.#overlay.holds(bucket)) return void this.#reader.scan(bucket, everything, visit);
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

  beforeCommit(run: () => boolean): void {
    this.#beforeCommit.push(run);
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
    const { root } = this.#environment;
    const transaction = root.useReadTransaction();
    let closed = () => {};
    const closing = new Promise<void>((resolve) => {
      closed = resolve;
    });
    this.#views.add(closing);
    const reader = new RecordReader(this.#environment, {
      transaction,
      corrupt: (reason) => this.reportCorruption(reason),
    });
    return {
      get: (bucket, key) => reader.get(bucket, key),
      slice: (bucket, range) => reader.slice(bucket, range),
      scan: (bucket, range, visit) => reader.scan(bucket, range, visit),
      close: () => {
        if (!this.#views.delete(closing)) return;
        // A closed environment has ended its transactions itself.
        if (root.isOperational()) transaction.done();
        closed();
      },
    };
  }

  /** Copies the live pages into a new file while commits wait (staging and reads continue), then swaps the files. */
  defragment(): Promise<void> {
    const copy = async (directory: string) => {
      await assertSpace(this.#path, { bytes: this.sizeInUseBytes, operation: "defragment" });
      await this.#environment.root.backup(directory, true);
    };
    return this.#exchange(copy, () => {});
  }

  replace(content: AsyncIterable<BackendPair>, onReplaced?: () => void): Promise<void> {
    return this.#exchange(
      (directory) => writeStoreFile(directory, content),
      () => {
        this.#overlay = new BackendOverlay();
        onReplaced?.();
      },
    );
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    await Promise.all(this.#retired);
    await this.#commits.exclusively(() => this.#environment.root.close());
  }

  /** Has `write` make the next generation, then swaps it in; reads see it from `onSwapped` on. */
  async #exchange(write: (directory: string) => Promise<void>, onSwapped: () => void): Promise<void> {
    await Promise.all(this.#retired);
    await this.#commits.exclusively(async () => {
      const [old, oldPath] = [this.#environment, generationPath(this.#path, this.#generation)];
      this.#environment = await this.#nextGeneration(write);
      this.#generation++;
      this.#reader = new RecordReader(this.#environment, { corrupt: (reason) => this.reportCorruption(reason) });
      this.#sizeBytes = undefined;
      onSwapped();
      const isRead = this.#views.size > 0;
      const gone = this.#retire(old, oldPath);
      if (!isRead) await gone;
    });
  }

  /** Writes, opens and renames the next generation. All that can fail for lack of space or descriptors comes before the rename. */
  async #nextGeneration(write: (directory: string) => Promise<void>): Promise<Environment> {
    const path = generationPath(this.#path, this.#generation + 1);
    const parent = await openFile(this.#path, "r");
    let partial: string | undefined;
    let environment: Environment | undefined;
    try {
      partial = beginGeneration(this.#path, this.#generation + 1);
      await write(partial);
      await syncPath(dataFileOf(partial));
      await syncPath(partial);
      environment = openEnvironment(partial);
      await rename(partial, path);
      await parent.sync().catch((cause: unknown) => {
        this.#failedSwap = new Error(`fsync of ${this.#path} failed`, { cause });
        throw this.#failedSwap;
      });
      return { ...environment, file: dataFileOf(path) };
    } catch (error) {
      await environment?.root.close();
      // The next start removes what cannot be removed now.
      if (partial !== undefined) await rm(partial, { recursive: true, force: true }).catch(() => {});
      throw error;
    } finally {
      await parent.close();
    }
  }

  /** Closes and removes an environment once its views are closed. Commits do not wait for that, but the next exchange does. */
  #retire(environment: Environment, path: string): Promise<void> {
    const gone = Promise.all([...this.#views])
      .then(() => environment.root.close())
      .then(() => rmSync(path, { recursive: true, force: true }))
      // The next start removes what cannot be removed now.
      .catch(() => {})
      .finally(() => this.#retired.delete(gone));
    this.#retired.add(gone);
    return gone;
  }

  async #flush(): Promise<void> {
    this.#assertReadable();
    if (this.#failedSwap !== undefined) throw this.#failedSwap;
    while (!stageLast(this.#beforeCommit)) await nextTurn();
    // An entry whose application ran into the damage may be staged in part.
    if (this.#corruption !== undefined) throw this.#corruption;
    const layer = this.#overlay.freeze();
    const { stagedBytes } = this;
    if (stagedBytes > 0) await assertSpace(this.#path, { bytes: 2 * stagedBytes, operation: "commit" });
    await writeLayer(this.#environment, layer, this.#times).catch((cause: unknown) => {
      throw new Error(`could not write to ${this.#environment.file}`, { cause });
    });
    this.#sizeBytes = undefined;
    this.#overlay.release();
  }

  #assertOpen(): void {
    assert(!this.#closed, "the backend is closed");
  }

  #assertReadable(): void {
    this.#assertOpen();
    if (this.#corruption !== undefined) throw this.#corruption;
  }
}

async function syncPath(path: string): Promise<void> {
  const file = await openFile(path, "r");
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}

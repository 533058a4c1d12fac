/**
 * Takes a Raft snapshot after every `snapshotCount` applied entries or `snapshotBytes` of them, and compacts the log
 * before it. Snapshots are more frequent under a small memory limit, and less frequent if the v2 tree is large.
 * A member recovers its state from the store, not from the `.snap` file. That file holds the index, the term, the
 * membership and the v2 tree, which etcd 2 and 3 tools expect there.
 *
 * Order, each step durable before the next: backend commit, `.snap` file, snapshot record in the WAL, release of old
 * segments. At most `snapshotCatchupEntries` entries before the snapshot stay in memory.
 *
 * If disk space, file descriptors or memory run out, the snapshot is postponed and the member continues: the WAL still
 * has every entry.
 */

import { type ConfState, type MemoryStorage, noBytes, type Snapshot } from "@etcd-ts/raft";
import { asError } from "../../lib/as-error.ts";
import { messageWithShortage, shortageOf } from "../../lib/shortage.ts";
import type { Clock, Histogram, Logger } from "../../ports/index.ts";
import type { SnapshotFiles, Wal } from "../../storage/wal/index.ts";
import type { StateReader, StateReading } from "./state-reader.ts";

/**
 * Dependencies of `Snapshotter`: the in-memory log, the WAL, the snapshot files and a reader of the committed state.
 */
export interface SnapshotterParts {
  readonly raftLog: MemoryStorage;
  readonly wal: Pick<Wal, "saveSnapshot" | "release">;
  readonly files: Pick<SnapshotFiles, "saveStream" | "prune">;
  readonly reader: Pick<StateReader, "open" | "committed">;
  readonly clock: Clock;
  readonly durationSeconds: Histogram;
  readonly log: Logger;
  /**
   * Maximum size of the entries that a restart reads into memory. A snapshot is due at half this size, and overdue at
   * the full size.
   */
  readonly replayBytesMax: number;
  /** Returns the store's applied index, which is ahead of the applier's while the log is replayed at startup. */
  storeIndex(): number;
  /** Returns whether NOSPACE is active. Writes then add no more entries, but a defragmentation may need their space. */
  isStoreFull(): boolean;
  onFatal(error: Error): void;
}

/** Snapshot frequency and retention settings. */
export interface SnapshotterOptions {
  readonly snapshotCount: number;
  readonly snapshotCatchupEntries: number;
  /** Number of snapshot files to retain; 0 means unlimited. */
  readonly maxSnapshots: number;
}

/**
 * Maximum size of the v2 tree in a snapshot file. A larger tree is omitted, because this server could not read it back.
 */
export const treeBytesMax: number = 512 * 1024 * 1024;

/**
 * Total size of the entries applied since the last snapshot that triggers the next one, regardless of their count. The
 * limit exists because a restart reads all entries after the snapshot into memory.
 */
const snapshotBytes = 128 * 1024 * 1024;
/** Replaces `snapshotBytes` while the store is full, so that all but the last WAL segments can be removed. */
const fullStoreBytes = 16 * 1024 * 1024;
/**
 * The delay until the next snapshot, as a multiple of the time spent serializing the v2 tree. It limits that work to 1%
 * of the time.
 */
const treeRest = 100;
/**
 * Burst allowance in milliseconds for the rate limit on serializing the v2 tree. It keeps snapshots of small trees from
 * being delayed, even after a first run that is slow because V8 is still compiling.
 */
const treeAheadMs = 5_000;
/**
 * After `snapshotCount` times this many entries, a snapshot is taken despite the rate limit on serializing the v2 tree.
 */
const waitFactorMax = 10;
/** Backoff after a snapshot failed for lack of a resource. */
const retryMs = 1_000;
/**
 * Minimum interval between removals of old snapshot files, as in etcd. Removals are kept rare because copying the data
 * directory fails if a listed file vanishes.
 */
const pruneIntervalMs = 30_000;

type Metadata = Snapshot["metadata"];

/** Thrown to abort writing a snapshot file after `giveUp`. */
class GivenUpError extends Error {
  override readonly name = "GivenUpError";
}
class TooLargeError extends Error {
  override readonly name = "TooLargeError";
}

/** Takes Raft snapshots when they are due, and compacts the log. */
export class Snapshotter {
  readonly #parts: SnapshotterParts;
  readonly #options: SnapshotterOptions;
  #lastIndex: number;
  #compactIndex: number;
  /** Size of the entries applied since the last snapshot began. */
  #bytes = 0;
  #running: Promise<void> | undefined;
  #isGivenUp = false;
  #isStopped = false;
  /** The time at which the cost of past v2 tree serializations will be back within the 1% budget. */
  #paidMs = Number.NEGATIVE_INFINITY;
  #pruneAtMs = Number.NEGATIVE_INFINITY;
  #retryAtMs = Number.NEGATIVE_INFINITY;

  constructor(parts: SnapshotterParts, options: SnapshotterOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#lastIndex = parts.raftLog.firstIndex() - 1;
    this.#compactIndex = this.#lastIndex;
  }

  /** The index up to which snapshots have compacted the in-memory log, as in etcd. It may be trimmed further. */
  get compactIndex(): number {
    return this.#compactIndex;
  }

  /**
   * Whether a snapshot is in progress. It needs the entry at its index, so the in-memory log must not be trimmed
   * meanwhile.
   */
  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  /** Adds the size of newly applied entries. Call it before `applied`. */
  countBytes(bytes: number): void {
    this.#bytes += bytes;
  }

  /** Starts a snapshot if one is due. Call it after applying entries, with the applied index and its ConfState. */
  applied(index: number, confState: () => ConfState): void {
    if (this.#isStopped || this.#running !== undefined || !this.#isDue(index - this.#lastIndex)) return;
    if (index < this.#parts.storeIndex() || this.#parts.clock.nowMs() < this.#retryAtMs) return;

    const known = confState();
    this.#bytes = 0;
    this.#run(() => this.#snapshot(known));
  }

  #isDue(entryCount: number): boolean {
    const { snapshotCount } = this.#options;
    const { clock, replayBytesMax, isStoreFull } = this.#parts;
    if (this.#bytes >= fullStoreBytes && isStoreFull()) return true;
    if (entryCount < snapshotCount && this.#bytes < Math.min(snapshotBytes, replayBytesMax / 2)) return false;

    const isOverdue = entryCount >= snapshotCount * waitFactorMax || this.#bytes >= replayBytesMax;
    return isOverdue || clock.nowMs() >= this.#paidMs - treeAheadMs;
  }

  /**
   * Rewrites the `.snap` file of a peer's snapshot to include the v2 tree. Call it after that snapshot has replaced the
   * log and the store.
   */
  installed(index: number, confState: ConfState): void {
    if (this.#isStopped) return;

    this.#lastIndex = index;
    this.#compactIndex = index;
    const reading = this.#parts.reader.committed();
    const before = this.#running;
    this.#run(async () => {
      await before;
      await this.#optional(this.#saveFile(reading, { index, term: reading.term, confState }));
    });
  }

  /** Resolves when the snapshot in progress, if any, has finished. */
  async idle(): Promise<void> {
    await this.#running;
  }

  /**
   * Aborts a snapshot that is still serializing the v2 tree, and waits for it to end. An aborted one writes no file and
   * compacts nothing.
   */
  async giveUp(): Promise<void> {
    this.#isGivenUp = true;
    await this.#running;
    this.#isGivenUp = false;
  }

  /**
   * Like `giveUp`, and starts no further snapshot. A shutdown still completes a large entry or an installation, and a
   * snapshot that either began would outlive the WAL.
   */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.giveUp();
  }

  #run(work: () => Promise<void>): void {
    const running = work()
      .catch((error: unknown) => {
        if (!(error instanceof GivenUpError)) this.#parts.onFatal(asError(error));
      })
      .finally(() => {
        if (this.#running === running) this.#running = undefined;
      });
    this.#running = running;
  }

  async #snapshot(known: ConfState): Promise<void> {
    const { clock, durationSeconds, reader, files, raftLog, wal, log } = this.#parts;
    const { snapshotCatchupEntries, maxSnapshots } = this.#options;
    const startedMs = clock.nowMs();
    const reading = await reader.open();
    const { index } = reading;
    const term = raftLog.term(index);
    if (typeof term !== "number") throw new Error(`snapshot at applied index ${index} failed: ${term}`);

    const metadata = { index, term, confState: reading.confState ?? known };
    if (!(await this.#optional(this.#saveFile(reading, metadata)))) return;

    const snapshot = raftLog.createSnapshot(index, { confState: metadata.confState, data: noBytes });
    if (typeof snapshot === "string") throw new Error(`snapshot at applied index ${index} failed: ${snapshot}`);

    await wal.saveSnapshot(metadata);
    await this.#optional(wal.release(index));
    log.info("saved snapshot", { "snapshot-index": index });
    durationSeconds.observe((clock.nowMs() - startedMs) / 1000);
    this.#lastIndex = index;

    const compactIndex = index - snapshotCatchupEntries;
    this.#compactIndex = Math.max(this.#compactIndex, compactIndex);
    if (compactIndex >= raftLog.firstIndex()) {
      raftLog.compact(compactIndex);
      log.info("compacted Raft logs", { "compact-index": compactIndex });
    }

    if (maxSnapshots === 0 || clock.nowMs() < this.#pruneAtMs) return;
    if (await this.#optional(files.prune(maxSnapshots))) this.#pruneAtMs = clock.nowMs() + pruneIntervalMs;
  }

  /**
   * Awaits a step that a later snapshot can redo. Returns false if it failed from resource exhaustion, and rethrows
   * other errors.
   */
  async #optional(step: Promise<unknown>): Promise<boolean> {
    try {
      await step;
      return true;
    } catch (error) {
      if (shortageOf(error) === undefined) throw error;
      this.#parts.log.warn("failed to save a raft snapshot; will retry", { error: messageWithShortage(error) });
      this.#retryAtMs = this.#parts.clock.nowMs() + retryMs;
      return false;
    }
  }

  /** Writes the snapshot file and closes `reading`. */
  async #saveFile(reading: StateReading, metadata: Metadata): Promise<void> {
    const checkWanted = () => {
      if (this.#isGivenUp) throw new GivenUpError("the snapshot was canceled");
    };
    try {
      await saveWithTree(this.#parts, metadata, reading.tree(checkWanted));
    } finally {
      this.#paidMs = Math.max(this.#paidMs, this.#parts.clock.nowMs()) + reading.workedMs * treeRest;
      reading.close();
    }
  }
}

type TreePieces = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** Writes a Raft snapshot file with a streamed v2 tree, or without it if the tree exceeds `treeBytesMax`. */
export async function saveWithTree(
  { files, log }: Pick<SnapshotterParts, "files" | "log">,
  metadata: Metadata,
  tree: TreePieces,
): Promise<void> {
  try {
    await files.saveStream(metadata, bounded(tree));
  } catch (error) {
    if (!(error instanceof TooLargeError)) throw error;
    const found = { "snapshot-index": metadata.index, "max-size-bytes": treeBytesMax };
    log.warn("omitted the v2 store from a snapshot file because it is too large", found);
    await files.saveStream(metadata, nothing());
  }
}

async function* bounded(tree: TreePieces): AsyncGenerator<Uint8Array> {
  let size = 0;
  for await (const piece of tree) {
    size += piece.length;
    if (size > treeBytesMax) throw new TooLargeError(`a tree of more than ${treeBytesMax} bytes`);
    yield piece;
  }
}

async function* nothing(): AsyncGenerator<Uint8Array> {}

/**
 * Writes a raft snapshot every `snapshotCount` applied entries, less often where the v2 tree is large, and lets go of the log before
 * it. The state itself lives in the store, which is what a member starts from; the `.snap` file holds a position, a term, the
 * membership, and the v2 tree as it was there, because tools of etcd 2 and 3 look for it there.
 *
 * Order, each step durable before the next: store commit, `.snap` file, snapshot record in the log, release of old segments.
 * `snapshotCatchupEntries` entries before the snapshot stay in memory for followers that are a little behind.
 *
 * Without disk space, descriptors or memory for the file, the snapshot is put off and the member goes on: the WAL still has everything.
 */
import { type ConfState, type MemoryStorage, noBytes, type Snapshot } from "@etcd-ts/raft";
import { messageWithShortage, shortageOf } from "../../lib/shortage.ts";
import type { Clock, Histogram, Logger } from "../../ports/index.ts";
import type { SnapshotFiles, Wal } from "../../wal/index.ts";
import type { StateReader, StateReading } from "./state-reader.ts";

/** Collaborators of `Snapshotter`: the log in memory and on disk, and the state as it is committed. */
export interface SnapshotterParts {
  readonly raftLog: MemoryStorage;
  readonly wal: Pick<Wal, "saveSnapshot" | "release">;
  readonly files: Pick<SnapshotFiles, "saveStream" | "prune">;
  readonly reader: Pick<StateReader, "open" | "committed">;
  readonly clock: Clock;
  readonly durationSeconds: Histogram;
  readonly log: Logger;
  /** Index of the last entry that the store holds: ahead of what is applied while a start goes over the log again. */
  storeIndex(): number;
  /** Whether a snapshot is on its way to another member, which will need the entries behind it. */
  isSending(): boolean;
  onFatal(error: Error): void;
}

/** How often, and how much of the log stays. */
export interface SnapshotterOptions {
  readonly snapshotCount: number;
  readonly snapshotCatchupEntries: number;
  /** 0: all files are kept. */
  readonly maxSnapshots: number;
}

/** Longer trees are left out: nothing of ours could read them again. */
export const treeBytesMax: number = 512 * 1024 * 1024;

/** Each tree puts the next ones off by this many times as long as it took: what they cost stays below a hundredth. */
const treeRest = 100;
/** So far ahead of that they may be: small trees follow each other at once, the first one too, which takes long for V8 to compile. */
const treeAheadMs = 5_000;
/** The log does not grow beyond so many times `snapshotCount` for that. */
const waitFactorMax = 10;
/** Backoff after a snapshot failed for lack of a resource. */
const retryMs = 1_000;

type Metadata = Snapshot["metadata"];

/** Why writing a file was given up. */
class GivenUpError extends Error {
  override readonly name = "GivenUpError";
}
class TooLargeError extends Error {
  override readonly name = "TooLargeError";
}

/** Writes raft snapshots when they are due, and shortens the log behind them. */
export class Snapshotter {
  readonly #parts: SnapshotterParts;
  readonly #options: SnapshotterOptions;
  #lastIndex: number;
  #running: Promise<void> | undefined;
  #isGivenUp = false;
  /** When what trees have cost so far will be below a hundredth of the time. */
  #paidMs = Number.NEGATIVE_INFINITY;
  #retryAtMs = Number.NEGATIVE_INFINITY;

  constructor(parts: SnapshotterParts, options: SnapshotterOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#lastIndex = parts.raftLog.firstIndex() - 1;
  }

  /** Begins a snapshot when one is due; to be called with the index that is applied, and the membership there. */
  applied(index: number, confState: () => ConfState): void {
    const { snapshotCount } = this.#options;
    const entries = index - this.#lastIndex;
    if (this.#running !== undefined || entries < snapshotCount) return;
    if (entries < snapshotCount * waitFactorMax && this.#parts.clock.nowMs() < this.#paidMs - treeAheadMs) return;
    if (index < this.#parts.storeIndex() || this.#parts.clock.nowMs() < this.#retryAtMs) return;
    const known = confState();
    this.#run(() => this.#snapshot(known));
  }

  /** A snapshot of another member has taken the place of the log, and of the store: its file gets the tree now. */
  installed(index: number, confState: ConfState): void {
    this.#lastIndex = index;
    const reading = this.#parts.reader.committed();
    const before = this.#running;
    this.#run(async () => {
      await before;
      await this.#optional(this.#saveFile(reading, { index, term: reading.term, confState }));
    });
  }

  /** Waits for a snapshot under way. */
  async idle(): Promise<void> {
    await this.#running;
  }

  /** Ends a snapshot that is not far yet, and waits for its end: its file is left out, and the log stays as it is. */
  async giveUp(): Promise<void> {
    this.#isGivenUp = true;
    await this.#running;
    this.#isGivenUp = false;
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
    const { clock, durationSeconds, reader, files, raftLog, wal, log, isSending } = this.#parts;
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
    if (compactIndex >= raftLog.firstIndex() && !isSending()) {
      raftLog.compact(compactIndex);
      log.info("compacted Raft logs", { "compact-index": compactIndex });
    }
    if (maxSnapshots > 0) await this.#optional(files.prune(maxSnapshots));
  }

  /** Awaits a step that a later snapshot makes up for; returns false if it failed for lack of a resource, and passes on other errors. */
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

  /** Writes the file and closes the reading. */
  async #saveFile(reading: StateReading, metadata: Metadata): Promise<void> {
    const { files, log } = this.#parts;
    const checkWanted = () => {
      if (this.#isGivenUp) throw new GivenUpError("the snapshot was canceled");
    };
    try {
      await files.saveStream(metadata, bounded(reading.tree(checkWanted)));
    } catch (error) {
      if (!(error instanceof TooLargeError)) throw error;
      const found = { "snapshot-index": metadata.index, "max-size-bytes": treeBytesMax };
      log.warn("omitted the v2 store from a snapshot file because it is too large", found);
      await files.saveStream(metadata, nothing());
    } finally {
      this.#paidMs = Math.max(this.#paidMs, this.#parts.clock.nowMs()) + reading.workedMs * treeRest;
      reading.close();
    }
  }
}

async function* bounded(tree: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let size = 0;
  for await (const piece of tree) {
    size += piece.length;
    if (size > treeBytesMax) throw new TooLargeError(`a tree of more than ${treeBytesMax} bytes`);
    yield piece;
  }
}

async function* nothing(): AsyncGenerator<Uint8Array> {}

function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}

/** Loads a checkpoint into a store, and applies archived entries to it through the member's own state machine. */

import { ExtensionRequest } from "@etcd-ts/proto";
import type { Entry } from "@etcd-ts/raft";
import { endOfTurn } from "../../lib/wait.ts";
import {
  closeState,
  decodeContent,
  LogReplay,
  type MemberState,
  openOfflineState,
  type StatePorts,
  StoreContentError,
} from "../../member/index.ts";
import { type Backend, buckets, type Clock, type PairSlice, SlicedPairs } from "../../ports/index.ts";
import { recoveryKind, revisionBumpKind, UnknownRequestError } from "../../state/apply/index.ts";
import { BoundedIndexBuilder, type HistoryDropper } from "../../state/mvcc/index.ts";
import {
  ArchiveError,
  type ArchivePoint,
  type CheckpointInfo,
  type EntryRun,
  type ReadPosition,
  requestIn,
  type Stamp,
  type Timeline,
} from "./archive/index.ts";
import { provenEntriesAfter } from "./proven-entries.ts";

/** The progress of a restore: bytes of the snapshot first, then entries. */
export interface ReplayProgress {
  readonly phase: "snapshot" | "changes";
  readonly done: number;
  readonly total: number;
}

/** The store to restore into, the timeline to read, and the callbacks for progress and warnings. */
export interface ReplayParts {
  readonly ports: StatePorts;
  readonly backend: Backend;
  readonly timeline: Timeline;
  /**
   * Maximum number of old revisions to keep. Beyond it, history may be dropped to bound memory use. If this option is
   * set, the caller must bump the revision and mark it compacted. Default: all history is kept.
   */
  readonly historyMax?: number | undefined;
  onProgress(progress: ReplayProgress): void;
  warn(message: string): void;
}

/** The limits of a replay, which stops at the first limit that it reaches. */
export interface ReplayLimits {
  readonly toIndex?: number | undefined;
  /** The last revision to replay. The replay stops before the entry that would create the next revision. */
  readonly toRevision?: number | undefined;
  readonly toTimeMs?: number | undefined;
  /** The index up to which entries are replayed even if their timestamps are after `toTimeMs`. */
  readonly throughIndex?: number | undefined;
}

interface LoadedCheckpoint extends ReplayParts {
  readonly checkpoint: CheckpointInfo;
  /** The last entry of the checkpoint, which the first segment must continue. */
  readonly start: ReadPosition;
  readonly log: LogReplay;
  readonly dropper: HistoryDropper;
}

/** The requests that can increase the revision. */
const revisionFields: ReadonlySet<string | undefined> = new Set([
  "put",
  "deleteRange",
  "txn",
  "leaseRevoke",
  revisionBumpKind,
  recoveryKind,
]);
/**
 * The number of staged bytes that triggers a backend commit. With small commits and no record cache, most objects die
 * in V8's young generation.
 */
const commitBytes = 8 * 1024 * 1024;

/** A member state that was restored to one point of a timeline, and can be advanced by replaying further entries. */
export class Replay {
  readonly state: MemberState;
  readonly #parts: LoadedCheckpoint;
  #point: ArchivePoint;
  #committing: Promise<void> = Promise.resolve();
  /** The revision of the last compaction that was carried out, and the size of the store after it. */
  #compacted: { readonly revision: number; readonly bytesInUse: number };

  /**
   * Replaces the store's content with a checkpoint. Call `close` afterwards. A damaged or unreadable checkpoint leaves
   * the store unchanged; after any other error, the store must be discarded.
   */
  static async load(parts: ReplayParts, checkpoint: CheckpointInfo): Promise<Replay> {
    const { ports, backend, timeline, onProgress, historyMax = Number.POSITIVE_INFINITY } = parts;
    const { settings, fingerprint, contentBytes: total } = await timeline.manifest(checkpoint);
    async function* content() {
      let done = 0;
      for await (const part of timeline.content(checkpoint)) {
        yield part;
        done += part.length;
        onProgress({ phase: "snapshot", done, total });
      }
    }

    const index = new BoundedIndexBuilder(historyMax);
    await backend.replace(new SlicedPairs(indexed(decodeContent(content()).slices, index))).catch((error: unknown) => {
      throw error instanceof StoreContentError
        ? new ArchiveError(`object ${checkpoint.name} is damaged: ${error.message}`)
        : error;
    });

    const storeOptions = { cacheBytesMax: 0, restored: await index.finish(backend) };
    const state = openOfflineState({ ...ports, clock: withoutPauses(ports.clock) }, backend, storeOptions);
    const log = new LogReplay(state, { maxLearners: settings.maxLearners, onDoubt: parts.warn });
    const start = { index: checkpoint.index, fingerprint };
    return new Replay(state, { ...parts, checkpoint, start, log, dropper: index.dropper });
  }

  private constructor(state: MemberState, parts: LoadedCheckpoint) {
    this.#parts = parts;
    this.#point = parts.checkpoint;
    this.state = state;
    this.#compacted = { revision: state.store.compactRevision, bytesInUse: parts.backend.sizeInUseBytes };
  }

  /** The position of the last entry that has been replayed into the state. */
  get point(): ArchivePoint {
    return this.#point;
  }

  /**
   * Applies whole entries up to one of `limits` or the end of the last segment, and returns whether a limit was
   * reached. `endIndex` is the expected last index, used to report progress. If the call rejects because the archive is
   * corrupt, `point` is the last entry before the corruption.
   */
  async advance(limits: ReplayLimits, endIndex: number): Promise<boolean> {
    const { ports, backend, timeline, onProgress, start, dropper } = this.#parts;
    const startIndex = this.#point.index;
    if (startIndex === limits.toIndex) return true;

    const position = startIndex === start.index ? start : { index: startIndex };
    for await (const run of provenEntriesAfter(timeline, position)) {
      const isDone = this.#applyRun(run, limits);
      onProgress({ phase: "changes", done: this.#point.index - startIndex, total: endIndex - startIndex });
      if (isDone) return true;

      if (backend.stagedBytes >= commitBytes) await this.#startCommit();
      await this.#compactIfGrown();
      if (dropper.trimIndex()) await dropper.deleteRecords(backend);

      // Yield to the event loop, so that the commit in progress can proceed.
      await endOfTurn(ports.clock);
    }

    return false;
  }

  /** Commits the replayed state to the store, and waits until it is durable. */
  async commit(): Promise<void> {
    await this.#startCommit();
    await this.#committing;
  }

  /** Stops the background work of the state. The store stays open. */
  close(): void {
    closeState(this.state);
  }

  /**
   * Runs the replayed compactions, which are deferred, once the store has grown by a tenth. That keeps the store and
   * its index about as large as they were in the cluster. Each compaction visits all keys, so running every one would
   * take longer than the replay itself.
   */
  async #compactIfGrown(): Promise<void> {
    const { backend, store } = this.state;
    const { revision, bytesInUse } = this.#compacted;
    if (store.compactRevision === revision || backend.sizeInUseBytes + backend.stagedBytes < 1.1 * bytesInUse) return;
    await this.#parts.dropper.deleteRecords(backend);
    await store.runDeferredCompaction();
    this.#compacted = { revision: store.compactRevision, bytesInUse: backend.sizeInUseBytes };
  }

  async #startCommit(): Promise<void> {
    await this.#committing;
    this.#committing = this.#parts.backend.commit();
    // A failure is reported when `#committing` is next awaited.
    this.#committing.catch(() => {});
  }

  /** Applies a run of archived entries, and returns whether a replay limit was reached. */
  #applyRun({ segment, entries, stamps }: EntryRun, limits: ReplayLimits): boolean {
    const { store } = this.state;
    const { toIndex, toRevision, toTimeMs = Number.POSITIVE_INFINITY, throughIndex = 0 } = limits;
    const keepsRevisionThrough = stamps.findLast(({ revision }) => revision === toRevision)?.index ?? 0;
    const isWithinLimits = (entry: Entry, stamp: Stamp) =>
      store.currentRevision !== toRevision ||
      entry.index <= keepsRevisionThrough ||
      !this.#mayEndRevision(entry, stamp);

    let at = 0;
    function* entriesOf(stamp: Stamp): Generator<Entry> {
      const lastIndex = Math.min(stamp.index, toIndex ?? stamp.index);
      while (at < entries.length && entries[at]!.index <= lastIndex && isWithinLimits(entries[at]!, stamp))
        yield entries[at++]!;
    }

    for (const stamp of stamps) {
      if (stamp.timeMs > toTimeMs && stamp.index > throughIndex) {
        const time = new Date(stamp.timeMs).toISOString();
        if (stamp.isLate)
          this.#parts.warn(
            `the next changes were recorded at ${time}, after a restart or an outage, and may be older than the target`,
          );
        return true;
      }

      const first = at;
      try {
        this.#parts.log.apply(entriesOf(stamp));
      } catch (error) {
        if (!(error instanceof UnknownRequestError)) throw error;
        const entry = `entry ${entries[at - 1]!.index} in object ${segment.name}`;
        throw new ArchiveError(`${entry} is ${error.message}: restore it with a newer release`);
      }
      if (at === first) return true;

      const { index, term } = entries[at - 1]!;
      const revision = store.currentRevision;
      if (index === stamp.index && stamp.revision !== 0 && stamp.revision !== revision) {
        throw new ArchiveError(
          `replaying object ${segment.name} gave revision ${revision}, but the cluster had ${stamp.revision}`,
        );
      }

      store.setApplied(index, term);
      this.#point = { index, revision, timeMs: stamp.timeMs };
      if (index < stamp.index || index === toIndex) return true;
    }

    return false;
  }

  /**
   * Returns whether an entry may increase the revision. Warns if the archive did not record the revision after that
   * entry, because the replay may then stop early.
   */
  #mayEndRevision(entry: Entry, { isLate }: Stamp): boolean {
    const field = fieldOf(entry);
    if (!revisionFields.has(field)) return false;

    if (isLate && field !== "put") {
      this.#parts.warn(
        "the next changes were recorded after a restart or an outage, without their revisions. The last changes " +
          `to users, leases and v2 keys at revision ${this.state.store.currentRevision} may be left out`,
      );
    }

    return true;
  }
}

/** Returns the kind of an entry's request, if it has a known one. */
function fieldOf(entry: Entry): string | undefined {
  const request = requestIn(entry);
  return request?.field === "extension" ? ExtensionRequest.decode(request.raw).kind : request?.field;
}

/** Passes the slices of a checkpoint through, and adds its keys to `index`, which saves reading the store again. */
async function* indexed(slices: AsyncIterable<PairSlice>, index: BoundedIndexBuilder): AsyncGenerator<PairSlice> {
  for await (const slice of slices) {
    if (slice.bucket === buckets.key) for (const { key, value } of slice.entries) index.add(key, value);
    yield slice;
  }
}

/**
 * Returns a clock that runs zero-delay timers at the end of the turn. A real timer would add a millisecond to each
 * compaction batch.
 */
function withoutPauses(clock: Clock): Clock {
  return {
    nowMs: () => clock.nowMs(),
    wallMs: () => clock.wallMs(),
    isBusy: () => false,
    endOfTurn: (run) => clock.endOfTurn(run),
    afterTurn: (run) => clock.afterTurn(run),
    setTimer(delayMs, run) {
      if (delayMs > 0) return clock.setTimer(delayMs, run);
      let isDue = true;
      clock.endOfTurn(() => isDue && run());
      return {
        cancel() {
          isDue = false;
        },
      };
    },
  };
}

/**
 * Reads a consistent view of the replicated state while the member keeps running: it commits the store and opens a
 * view, which records its own applied index. Reading is throttled to short time slices with equally long pauses, so a
 * large v2 tree does not block requests.
 *
 * An open view prevents the store from reusing space, so the caller must close it.
 */
import { etcdError } from "@etcd-ts/proto";
import type { ConfState } from "@etcd-ts/raft";
import { Semaphore } from "../../lib/semaphore.ts";
import { waitMs } from "../../lib/wait.ts";
import type { Backend, BackendView, Clock, Histogram } from "../../ports/index.ts";
import { readAppliedIndex, readAppliedTerm } from "../../state/mvcc/index.ts";
import { snapshotHistoryBytesMax, storedKeysPieces, storedSnapshotPieces, type V2Store } from "../../state/v2/index.ts";
import type { CommitScheduler } from "../requests/commit-scheduler.ts";
import { readConfState } from "../requests/conf-state-record.ts";
import { endable } from "./endable-view.ts";

/** Dependencies of `StateReader`: the backend, its commit scheduler and a clock. */
export interface StateReaderParts {
  readonly backend: Pick<Backend, "view">;
  readonly commitScheduler: Pick<CommitScheduler, "commit">;
  readonly v2: Pick<V2Store, "stats">;
  readonly clock: Clock;
  /** Records how long clients take to download a snapshot of the store. */
  readonly snapshotSeconds: Histogram;
}

/** A consistent view of the state at one log index. */
export interface StateReading {
  readonly index: number;
  readonly term: number;
  /** The Raft ConfState; undefined in older stores that do not record it. */
  readonly confState: ConfState | undefined;
  /**
   * Streams the v2 tree in etcd's format. `afterPause` is called after each throttling pause, and may throw to abort
   * the stream.
   */
  tree(afterPause: () => void): AsyncGenerator<Uint8Array>;
  /** Time spent reading the v2 tree so far, excluding pauses. */
  readonly workedMs: number;
  close(): void;
}

/** Length of a time slice of throttled reading. One step of the throttled generator takes well under a millisecond. */
const sliceMs = 3;
/**
 * Limits concurrent v2 key downloads. Each holds one of the backend's few read transactions until its client finishes.
 */
const downloadLimits = { runningMax: 8, waitingMax: 256, tooMany: () => etcdError("requestTooManyRequests") };

/** Opens the committed state for reading, for snapshots and backups, without stopping the member. */
export class StateReader {
  readonly #parts: StateReaderParts;
  readonly #downloads = new Semaphore(downloadLimits);
  /** For each open view that a client downloads, oldest first, the function that ends it. */
  readonly #endings = new Set<(reason: Error) => void>();

  constructor(parts: StateReaderParts) {
    this.#parts = parts;
  }

  /** Commits the store and opens a view of the result. */
  async open(): Promise<StateReading> {
    await this.#parts.commitScheduler.commit();
    return this.committed();
  }

  /** Opens a view of the last backend commit, without committing. */
  committed(): StateReading {
    const { backend, v2, clock } = this.#parts;
    const view = backend.view();
    let workedMs = 0;
    const onWorked = (ms: number) => {
      workedMs += ms;
    };

    return {
      get workedMs() {
        return workedMs;
      },
      index: readAppliedIndex(view),
      term: readAppliedTerm(view),
      confState: readConfState(view),
      tree: (afterPause) => {
        const pieces = storedSnapshotPieces(view, { stats: v2.stats, historyBytesMax: snapshotHistoryBytesMax });
        return throttled(pieces, { clock, afterPause, onWorked });
      },
      close: () => view.close(),
    };
  }

  /**
   * Commits the backend and opens a view of all its content, to be sent as a snapshot. The caller must close it once.
   */
  async view(): Promise<BackendView> {
    const { commitScheduler, clock, snapshotSeconds } = this.#parts;
    await commitScheduler.commit();
    const view = this.#openDownload();
    const openedMs = clock.nowMs();

    const close = () => {
      view.close();
      snapshotSeconds.observe((clock.nowMs() - openedMs) / 1000);
    };
    return { ...view, close };
  }

  /** Streams the v2 client keys in the format of etcd 0.4. */
  async *keys(): AsyncGenerator<Uint8Array> {
    await this.#downloads.acquire();
    try {
      yield* this.#keys();
    } finally {
      this.#downloads.release();
    }
  }

  /** Closes the view of the oldest download, whose next read throws `reason`. Returns false if there is none. */
  endOldestDownload(reason: Error): boolean {
    const [end] = this.#endings;
    end?.(reason);
    return end !== undefined;
  }

  #openDownload(): BackendView {
    const view = endable(this.#parts.backend.view(), () => this.#endings.delete(view.end));
    this.#endings.add(view.end);
    return view;
  }

  async *#keys(): AsyncGenerator<Uint8Array> {
    const { commitScheduler, v2, clock } = this.#parts;
    await commitScheduler.commit();
    const view = this.#openDownload();
    try {
      yield* throttled(storedKeysPieces(view, v2.stats), { clock, afterPause() {}, onWorked() {} });
    } finally {
      view.close();
    }
  }
}

interface Throttle {
  readonly clock: StateReaderParts["clock"];
  afterPause(): void;
  onWorked(ms: number): void;
}

/**
 * Runs a generator in time slices with pauses between them. Yields its non-empty chunks and returns its return value.
 */
export async function* throttled<Result>(
  pieces: Generator<Uint8Array | undefined, Result>,
  { clock, afterPause, onWorked }: Throttle,
): AsyncGenerator<Uint8Array, Result> {
  let workedMs = 0;
  for (;;) {
    const startedMs = clock.nowMs();
    const step = pieces.next();
    const tookMs = clock.nowMs() - startedMs;
    workedMs += tookMs;
    onWorked(tookMs);
    if (step.done === true) return step.value;

    if (step.value !== undefined && step.value.length > 0) yield step.value;
    if (workedMs < sliceMs) continue;

    await waitMs(clock, workedMs);
    afterPause();
    workedMs = 0;
  }
}

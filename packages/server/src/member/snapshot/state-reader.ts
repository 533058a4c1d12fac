/**
 * Reads the replicated state as it stands at one index, while the member goes on: the store is committed, and a view of it says
 * which index that is. Work is done in slices, with pauses as long as the slices between them: a large tree takes its time, and
 * nobody waits for it.
 *
 * A view keeps its space in the store until it is closed, so whoever opens one closes it.
 */
import { etcdError } from "@etcd-ts/proto";
import type { ConfState } from "@etcd-ts/raft";
import { Semaphore } from "../../lib/semaphore.ts";
import { waitMs } from "../../lib/wait.ts";
import { readAppliedIndex, readAppliedTerm } from "../../mvcc/index.ts";
import type { Backend, BackendView, Clock, Histogram } from "../../ports/index.ts";
import { storedKeysPieces, storedSnapshotPieces, type V2Store } from "../../v2/index.ts";
import type { CommitScheduler } from "../requests/commit-scheduler.ts";
import { readConfState } from "../requests/conf-state-record.ts";

/** The state, and when to read it. */
export interface StateReaderParts {
  readonly backend: Pick<Backend, "view">;
  readonly commitScheduler: Pick<CommitScheduler, "commit">;
  readonly v2: Pick<V2Store, "stats">;
  readonly clock: Pick<Clock, "nowMs" | "setTimer">;
  /** Counts how long clients take for a snapshot of the store. */
  readonly snapshotSeconds: Histogram;
}

/** The state at one index. */
export interface StateReading {
  readonly index: number;
  readonly term: number;
  /** Undefined in stores that were written before it was kept in them. */
  readonly confState: ConfState | undefined;
  /** The v2 tree in etcd's form, in pieces. `afterPause` may throw to end it. */
  tree(afterPause: () => void): AsyncGenerator<Uint8Array>;
  /** Milliseconds that reading the tree has taken so far, pauses left out. */
  readonly workedMs: number;
  close(): void;
}

/** A slice ends once it took this long; one step of it takes well below a millisecond. */
const sliceMs = 3;
/** Each download of the keys holds one of the backend's few read transactions for as long as its client takes. */
const downloadLimits = { runningMax: 8, waitingMax: 256, tooMany: () => etcdError("requestTooManyRequests") };

/** Opens the committed state for reading, for snapshots and backups, without stopping the member. */
export class StateReader {
  readonly #parts: StateReaderParts;
  readonly #downloads = new Semaphore(downloadLimits);

  constructor(parts: StateReaderParts) {
    this.#parts = parts;
  }

  /** Commits the store and opens what it holds then. */
  async open(): Promise<StateReading> {
    await this.#parts.commitScheduler.commit();
    return this.committed();
  }

  /** Opens what the last commit made durable. */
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
      tree: (afterPause) => throttled(storedSnapshotPieces(view, { stats: v2.stats }), { clock, afterPause, onWorked }),
      close: () => view.close(),
    };
  }

  /** Commits the store and opens a view of everything in it, to be sent as a snapshot; the caller closes it once. */
  async view(): Promise<BackendView> {
    const { backend, commitScheduler, clock, snapshotSeconds } = this.#parts;
    await commitScheduler.commit();
    const view = backend.view();
    const openedMs = clock.nowMs();
    const close = () => {
      view.close();
      snapshotSeconds.observe((clock.nowMs() - openedMs) / 1000);
    };
    return { ...view, close };
  }

  /** The keys of v2's clients as 0.4 wrote them, in pieces. */
  async *keys(): AsyncGenerator<Uint8Array> {
    await this.#downloads.acquire();
    try {
      yield* this.#keys();
    } finally {
      this.#downloads.release();
    }
  }

  async *#keys(): AsyncGenerator<Uint8Array> {
    const { backend, commitScheduler, v2, clock } = this.#parts;
    await commitScheduler.commit();
    const view = backend.view();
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

/** Draws the pieces in slices; empty ones are left out. Returns what the generator does. */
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

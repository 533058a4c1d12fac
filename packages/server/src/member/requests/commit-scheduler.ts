/**
 * Schedules backend commits of staged writes. Responses do not wait for them, because the WAL already makes the writes
 * durable. So commits are batched: one starts `intervalMs` after `worthwhileBytes` are staged, when the oldest staged
 * write is `delayMaxMs` old, or immediately at `stagedBytesMax`. Frequent small commits would cost more: each one slows
 * down concurrent WAL fsyncs, which responses do wait for.
 *
 * Bounds: while twice `stagedBytesMax` is staged, `overloaded` is true and the member submits no new proposals, so
 * staged writes stay bounded on a slow disk. A failed commit is fatal, because the store may no longer match the log.
 */
import { asError } from "../../lib/as-error.ts";
import type { Backend, Clock, Histogram, Timer } from "../../ports/index.ts";

/** The backend to commit, and the callbacks for the outcome. */
export interface CommitSchedulerParts {
  readonly backend: Pick<Backend, "commit" | "stagedBytes">;
  readonly clock: Clock;
  readonly durationSeconds: Histogram;
  /** Called after each commit, so that throttled proposals can resume. */
  onCommitted(): void;
  onFatal(error: Error): void;
}

/** Time and size thresholds that trigger a backend commit. */
export interface CommitSchedulerOptions {
  /** Delay between reaching `worthwhileBytes` and the commit, to batch further writes. */
  readonly intervalMs: number;
  /** Number of staged bytes at which the delay drops from `delayMaxMs` to `intervalMs`. */
  readonly worthwhileBytes: number;
  /**
   * Delay of a commit while less than `worthwhileBytes` is staged. After a crash, uncommitted writes are replayed from
   * the WAL.
   */
  readonly delayMaxMs: number;
  /** Number of staged bytes at which a commit starts immediately. */
  readonly stagedBytesMax: number;
}

/**
 * The backend commit schedule used in production. The interval is etcd's batch interval. The sizes were tuned with a
 * single client, whose puts are delayed by every slow fsync. `delayMaxMs` bounds what `--force-new-cluster` may drop
 * after a power loss: the WAL does not fsync a commit index on its own, so entries after the last backend commit may no
 * longer be known to be committed.
 */
export const commitSchedule: CommitSchedulerOptions = {
  intervalMs: 100,
  worthwhileBytes: 1024 * 1024,
  delayMaxMs: 1000,
  stagedBytesMax: 32 * 1024 * 1024,
};

/** Commits the backend when its staged writes reach a size or age threshold. */
export class CommitScheduler {
  readonly #parts: CommitSchedulerParts;
  readonly #options: CommitSchedulerOptions;
  #timer: Timer | undefined;
  /** Whether the timer runs with the short delay, `intervalMs`. */
  #isWorthwhile = false;
  #stopped = false;
  #running: Promise<void> | undefined;

  constructor(parts: CommitSchedulerParts, options: CommitSchedulerOptions) {
    this.#parts = parts;
    this.#options = options;
  }

  get overloaded(): boolean {
    return this.#parts.backend.stagedBytes >= 2 * this.#options.stagedBytesMax;
  }

  /** Starts or schedules a commit. Call it after staging writes. */
  staged(): void {
    if (this.#running !== undefined || this.#stopped) return;

    const { stagedBytes } = this.#parts.backend;
    const { intervalMs, worthwhileBytes, delayMaxMs, stagedBytesMax } = this.#options;
    const isWorthwhile = stagedBytes >= worthwhileBytes;
    if (stagedBytes >= stagedBytesMax) this.#begin();
    else if (this.#timer === undefined || (isWorthwhile && !this.#isWorthwhile)) {
      this.#timer?.cancel();
      this.#isWorthwhile = isWorthwhile;
      this.#timer = this.#parts.clock.setTimer(isWorthwhile ? intervalMs : delayMaxMs, () => this.#begin());
    }
  }

  /** Starts a commit in the background. `onFatal` reports a failure. */
  #begin(): void {
    this.commit().catch(() => {});
  }

  /** Commits now. Resolves when all writes staged before the call are durable; rejects if the commit fails. */
  async commit(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#running !== undefined) await this.#running;
    this.#running ??= this.#commitOnce();
    await this.#running;
  }

  /** Stops scheduling commits. Explicit calls of `commit` still work. */
  stop(): void {
    this.#timer?.cancel();
    this.#stopped = true;
  }

  async #commitOnce(): Promise<void> {
    const startedMs = this.#parts.clock.nowMs();
    try {
      await this.#parts.backend.commit();
      this.#parts.durationSeconds.observe((this.#parts.clock.nowMs() - startedMs) / 1000);
    } catch (error) {
      this.#parts.onFatal(asError(error));
      throw error;
    } finally {
      this.#running = undefined;
    }

    if (this.#parts.backend.stagedBytes > 0) this.staged();
    this.#parts.onCommitted();
  }
}

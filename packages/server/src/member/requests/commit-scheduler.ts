/**
 * Decides when the live store's staged writes go to disk. No answer waits for it (the log covers the difference), so it
 * batches: `intervalMs` after `worthwhileBytes` are staged, or when the oldest of them has waited for `delayMaxMs`; at
 * `stagedBytesMax` it commits at once. Little by little would cost more: each flush of the store makes the syncs of the
 * log beside it slower, and those do have answers waiting for them.
 *
 * Bounds: while twice `stagedBytesMax` is staged, `overloaded` is true and the member takes no new proposals, so a slow
 * disk cannot let the staged writes grow without end. A failed commit is fatal: the store can no longer be trusted to follow.
 */
import type { Backend, Clock, Histogram, Timer } from "../../ports/index.ts";

/** The store that is committed, and who hears of it. */
export interface CommitSchedulerParts {
  readonly backend: Pick<Backend, "commit" | "stagedBytes">;
  readonly clock: Clock;
  readonly durationSeconds: Histogram;
  /** Called after each commit, when proposals may go on. */
  onCommitted(): void;
  onFatal(error: Error): void;
}

/** Times and sizes at which the store is committed. */
export interface CommitSchedulerOptions {
  /** How long staged writes that are worth a commit wait for company. */
  readonly intervalMs: number;
  /** Staged bytes that are worth a commit of their own. */
  readonly worthwhileBytes: number;
  /** The longest that any staged write waits; what is lost of them with the process is read from the log again. */
  readonly delayMaxMs: number;
  /** Staged bytes that start a commit at once. */
  readonly stagedBytesMax: number;
}

/**
 * A member's pace: etcd's interval, and sizes measured with one client, whose puts wait for every slow sync. `delayMaxMs` bounds what
 * `--force-new-cluster` may drop after a power cut: the log's commit index is not synced by itself, so entries behind the store's last
 * commit may no longer be known as committed.
 */
export const commitSchedule: CommitSchedulerOptions = {
  intervalMs: 100,
  worthwhileBytes: 1024 * 1024,
  delayMaxMs: 1000,
  stagedBytesMax: 32 * 1024 * 1024,
};

/** Commits the live store when enough is staged, or has waited long enough. */
export class CommitScheduler {
  readonly #parts: CommitSchedulerParts;
  readonly #options: CommitSchedulerOptions;
  #timer: Timer | undefined;
  /** Whether the timer is that of a commit which is worth it. */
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

  /** Starts or plans a commit; to be called when something was staged. */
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

  /** Nobody waits for the commit; that it failed is told by `onFatal`. */
  #begin(): void {
    this.commit().catch(() => {});
  }

  /** Commits now; resolves when everything staged before the call is durable, rejects when it will never be. */
  async commit(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#running !== undefined) await this.#running;
    this.#running ??= this.#commitOnce();
    await this.#running;
  }

  /** Starts no further commit by itself. */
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
      this.#parts.onFatal(error instanceof Error ? error : new Error(String(error)));
      throw error;
    } finally {
      this.#running = undefined;
    }
    if (this.#parts.backend.stagedBytes > 0) this.staged();
    this.#parts.onCommitted();
  }
}

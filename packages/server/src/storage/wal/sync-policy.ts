/**
 * Chooses how to run the next fsync: directly, which has lower latency but blocks the event loop, or in the thread
 * pool. If an fsync takes tens of microseconds, the round trip to another thread costs more than the fsync. If it takes
 * longer, the event loop should do other work meanwhile.
 *
 * Direct mode is used while the moving average of fsync latency stays below a threshold. A stall disables it for ten
 * times the stall's duration, so stalls block the loop for at most a tenth of the time. Latencies measured in the pool
 * include waiting for the loop and so do not prove that the disk is slow: after the backoff, one fast pool fsync
 * re-enables direct mode.
 */

/** The fsync modes: chosen by measured latency, or fixed for tests. */
export const syncModes = ["adaptive", "direct", "pool"] as const;
export type SyncMode = (typeof syncModes)[number];

/**
 * Maximum average fsync latency for running fsyncs on the main thread. Above it, the thread pool is used. Measured with
 * fsyncs of 0.2 to 0.3 ms (twice that under CPU contention), using the main thread makes puts 5 to 10 % faster, and
 * lowers their CPU cost by as much.
 */
const directAverageMsMax = 1;
/** The latency above which a direct fsync counts as a stall. */
const stallMs = 5;
const pauseMsMin = 50;
const pausePerStall = 10;
/** Maximum latency that an fsync in the thread pool may have for fsyncs to move back to the main thread. */
const poolMsPromising = 1;
/**
 * Maximum size of a write whose fsync runs directly on the main thread. Larger writes are slow to sync, so they use the
 * thread pool.
 */
const directBytesMax = 512 * 1024;
/** Maximum number of consecutive fsyncs on the main thread without yielding to the event loop. */
const directRunMax = 4;
const weight = 1 / 16;

/** Chooses the fsync mode of one WAL from measured latencies. */
export class SyncPolicy {
  readonly #mode: SyncMode;
  #averageMs = 0;
  #direct = true;
  #pausedUntilMs = 0;

  constructor(mode: SyncMode) {
    this.#mode = mode;
  }

  /**
   * Returns whether to run the fsync on the main thread after writing `bytes` bytes. `run` is the number of groups that
   * the writer has completed since it began draining its queue.
   */
  choosesDirect(bytes: number, run: number): boolean {
    if (this.#mode !== "adaptive") return this.#mode === "direct";
    return this.#direct && bytes <= directBytesMax && run < directRunMax;
  }

  /**
   * Records the duration of an fsync that ran on the main thread and ended at `nowMs`. If such fsyncs are too slow,
   * switches to the thread pool for a while.
   */
  tookDirect(durationMs: number, nowMs: number): void {
    this.#averageMs += (durationMs - this.#averageMs) * weight;
    const stalled = durationMs > stallMs;
    if (!stalled && this.#averageMs <= directAverageMsMax) return;
    this.#direct = false;
    this.#pausedUntilMs = nowMs + Math.max(pauseMsMin, stalled ? pausePerStall * durationMs : 0);
  }

  /**
   * Records the duration of a thread pool fsync that ended at `nowMs`. If it was fast and the backoff is over, fsyncs
   * move back to the main thread.
   */
  tookPool(durationMs: number, nowMs: number): void {
    if (this.#direct || nowMs < this.#pausedUntilMs || durationMs > poolMsPromising) return;
    // Lower the outdated average latency, which would otherwise move fsyncs back to the thread pool after the next one.
    this.#averageMs = Math.min(this.#averageMs, directAverageMsMax / 2);
    this.#direct = true;
  }
}

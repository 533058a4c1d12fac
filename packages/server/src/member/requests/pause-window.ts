/**
 * Detects that the process was paused or its event loop blocked. Requests waited in the sockets meanwhile, and their
 * clients may have given up. The member reads a closed connection, or a cancellation that an I/O thread relays, in a
 * later event loop turn than the request, so the proposer must not submit these requests at once (ADR 0035).
 */
import type { Clock } from "../../ports/index.ts";

/** The delay of a tick above which it counts as a pause. */
const pauseMsMin = 250;
const lengthMsMax = 2_000;
/** The factor by which `extend` can prolong a window. It bounds how long clients that half-close are refused. */
const extensionFactorMax = 5;

/**
 * The period after a pause in which the member reads its backlog of requests: half as long as the pause, unless
 * extended.
 */
export class PauseWindow {
  readonly #clock: Pick<Clock, "nowMs" | "leaptMs">;
  readonly #tickMs: number;
  /** The time by which `isOpen` is called again unless there is a pause. */
  #dueMs = Number.POSITIVE_INFINITY;
  #startMs = Number.NEGATIVE_INFINITY;
  #lengthMs = 0;
  #endMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, "nowMs" | "leaptMs">, tickMs: number) {
    this.#clock = clock;
    this.#tickMs = tickMs;
  }

  /** Records that the process is running. Call it at least every `tickMs`. */
  tick(): void {
    this.isOpen();
  }

  /** Returns whether a pause has ended recently. It also detects a pause that no tick has followed yet. */
  isOpen(): boolean {
    const nowMs = this.#nowMs();
    const pausedMs = nowMs - this.#dueMs;
    this.#dueMs = nowMs + this.#tickMs;

    if (pausedMs > pauseMsMin) {
      // A short pause within a window must not shorten it.
      const openMs = nowMs - pausedMs < this.#endMs ? this.#lengthMs : 0;
      this.#startMs = nowMs;
      this.#lengthMs = Math.max(openMs, Math.min(pausedMs / 2, lengthMsMax));
      this.#endMs = nowMs + this.#lengthMs;
    }
    return nowMs < this.#endMs;
  }

  /** Restarts an open window. Call it when an abandoned request shows that the backlog is still being read. */
  extend(): void {
    const nowMs = this.#nowMs();
    if (nowMs >= this.#endMs) return;

    this.#endMs = Math.min(nowMs + this.#lengthMs, this.#startMs + extensionFactorMax * this.#lengthMs);
  }

  #nowMs(): number {
    return this.#clock.nowMs() - (this.#clock.leaptMs ?? 0);
  }
}

/**
 * The current deadline of a connection, which moves with every request. Extending it creates no timer: when the
 * existing timer fires, it is rearmed for the remaining time.
 */
import type { Clock, Timer } from "../../ports/index.ts";

/** A connection deadline that is cheap to extend. Call `cancel` to release its timer. */
export class ConnectionDeadline {
  readonly #clock: Clock;
  readonly #onDue: () => void;
  #dueMs = Number.POSITIVE_INFINITY;
  #timer: Timer | undefined;
  #firesMs = 0;

  constructor(clock: Clock, onDue: () => void) {
    this.#clock = clock;
    this.#onDue = onDue;
  }

  /** Schedules `onDue` after `delayMs`, replacing any previous deadline. */
  set(delayMs: number): void {
    this.#dueMs = this.#clock.nowMs() + delayMs;
    if (this.#timer !== undefined && this.#firesMs <= this.#dueMs) return;
    this.#timer?.cancel();
    this.#arm(delayMs);
  }

  /** Clears the deadline, but keeps the timer for reuse. */
  lift(): void {
    this.#dueMs = Number.POSITIVE_INFINITY;
  }

  /** Clears the deadline and cancels the timer. */
  cancel(): void {
    this.lift();
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #arm(delayMs: number): void {
    this.#firesMs = this.#clock.nowMs() + delayMs;
    this.#timer = this.#clock.setTimer(delayMs, () => {
      this.#timer = undefined;
      if (this.#dueMs === Number.POSITIVE_INFINITY) return;
      const leftMs = this.#dueMs - this.#clock.nowMs();
      if (leftMs > 0) this.#arm(leftMs);
      else this.#onDue();
    });
  }
}

/**
 * One timer for all deadlines of a connection. When a deadline moves later, which is the common case, the timer is not
 * updated: it fires early, checks the deadlines and is re-armed for the next one. The timer is re-armed at once only
 * for a deadline before its firing time, so a call with a deadline usually costs one comparison.
 */
import type { WireClock } from "./byte-stream.ts";

const intervalMinMs = 5;

/** Runs a check when the earliest deadline may have expired. */
export class Watchdog {
  readonly #clock: WireClock;
  readonly #check: (nowMs: number) => number;
  #timer: { cancel(): void } | undefined;
  #dueMs = Number.POSITIVE_INFINITY;
  #isStopped = false;

  /** `check` handles expired deadlines and returns the time of the next one. */
  constructor(clock: WireClock, check: (nowMs: number) => number) {
    this.#clock = clock;
    this.#check = check;
  }

  /** Schedules the check no later than `dueMs`, to within a few milliseconds. */
  wakeAt(dueMs: number): void {
    if (dueMs >= this.#dueMs || this.#isStopped) return;
    this.#timer?.cancel();
    this.#dueMs = dueMs;
    const delayMs = Math.max(intervalMinMs, dueMs - this.#clock.nowMs());
    // On some platforms a timer fires immediately if its delay exceeds 2^31 - 1 ms.
    this.#timer = this.#clock.setTimer(Math.min(delayMs, 2 ** 31 - 1), () => this.#wake());
  }

  /** Cancels the timer and prevents further checks. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #wake(): void {
    this.#timer = undefined;
    this.#dueMs = Number.POSITIVE_INFINITY;
    this.wakeAt(this.#check(this.#clock.nowMs()));
  }
}

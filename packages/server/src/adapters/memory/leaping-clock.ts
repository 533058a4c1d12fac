/**
 * A clock that follows real time but can jump forward, which fires all skipped timers in order. Used by embedded
 * members in users' tests, for example to expire a one-hour lease immediately.
 */
import type { Clock, Timer } from "../../ports/index.ts";

interface Waiting {
  readonly dueMs: number;
  readonly run: () => void;
  timer: Timer;
}

/** A `Clock` that follows a real clock and can be advanced with `leap`. */
export class LeapingClock implements Clock {
  readonly #real: Clock;
  #leaptMs = 0;
  readonly #waiting = new Set<Waiting>();

  constructor(real: Clock) {
    this.#real = real;
  }

  get leaptMs(): number {
    return this.#leaptMs;
  }

  nowMs(): number {
    return this.#real.nowMs() + this.#leaptMs;
  }

  wallMs(): number {
    return this.#real.wallMs() + this.#leaptMs;
  }

  setTimer(delayMs: number, run: () => void): Timer {
    const waiting: Waiting = {
      dueMs: this.nowMs() + delayMs,
      run,
      timer: this.#real.setTimer(delayMs, () => this.#fire(waiting)),
    };
    this.#waiting.add(waiting);
    return {
      cancel: () => {
        waiting.timer.cancel();
        this.#waiting.delete(waiting);
      },
    };
  }

  isBusy(): boolean {
    return this.#real.isBusy();
  }

  endOfTurn(run: () => void): void {
    this.#real.endOfTurn(run);
  }

  afterTurn(run: () => void): void {
    this.#real.afterTurn(run);
  }

  /** Advances monotonic and wall time. Timers that become due fire soon after this call, earliest first. */
  leap(byMs: number): void {
    this.#leaptMs += byMs;
    const nowMs = this.nowMs();
    for (const waiting of [...this.#waiting].sort((a, b) => a.dueMs - b.dueMs)) {
      waiting.timer.cancel();
      waiting.timer = this.#real.setTimer(Math.max(0, waiting.dueMs - nowMs), () => this.#fire(waiting));
    }
  }

  /** Cancels all timers. Call it after the users of this clock have stopped. */
  end(): void {
    for (const { timer } of this.#waiting) timer.cancel();
    this.#waiting.clear();
  }

  #fire(waiting: Waiting): void {
    this.#waiting.delete(waiting);
    waiting.run();
  }
}

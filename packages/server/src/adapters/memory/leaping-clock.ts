/**
 * A clock that goes with the real one until it is told to leap: then everything that waits for a moment leapt over runs at once, in order.
 * For members in other people's tests, where the lease of an hour has to end now.
 */
import type { Clock, Timer } from "../../ports/index.ts";

interface Waiting {
  readonly dueMs: number;
  readonly run: () => void;
  timer: Timer;
}

/** See the top of this file. */
export class LeapingClock implements Clock {
  readonly #real: Clock;
  #leaptMs = 0;
  readonly #waiting = new Set<Waiting>();

  constructor(real: Clock) {
    this.#real = real;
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
      timer: this.#arm(delayMs, () => this.#fire(waiting)),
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

  /** Moves both times on; timers that are due then run soon after this call, the earliest first. */
  leap(byMs: number): void {
    this.#leaptMs += byMs;
    const nowMs = this.nowMs();
    for (const waiting of [...this.#waiting].sort((a, b) => a.dueMs - b.dueMs)) {
      waiting.timer.cancel();
      waiting.timer = this.#arm(Math.max(0, waiting.dueMs - nowMs), () => this.#fire(waiting));
    }
  }

  /** Forgets everything that waits: those whose clock this was have ended. */
  end(): void {
    for (const { timer } of this.#waiting) timer.cancel();
    this.#waiting.clear();
  }

  #arm(delayMs: number, run: () => void): Timer {
    return this.#real.setTimer(delayMs, run);
  }

  #fire(waiting: Waiting): void {
    this.#waiting.delete(waiting);
    waiting.run();
  }
}

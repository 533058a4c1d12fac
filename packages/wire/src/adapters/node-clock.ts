/** A `WireClock` on Node's event loop, for programs that use this package standalone. */
import { performance } from "node:perf_hooks";
import type { WireClock } from "../http2/index.ts";
import { realTimers } from "./real-timers.ts";

const { clearTimeout, setImmediate, setTimeout } = realTimers;

const roundCountMax = 8;
/** Maximum delay of one Node timer. Node would fire a longer timer immediately, so longer delays are split. */
const delayMsMax = 2 ** 31 - 1;

/** A `WireClock` backed by `performance.now`, `setTimeout` and `setImmediate`. Fake timers do not affect it. */
export class NodeClock implements WireClock {
  #waiting: (() => void)[] = [];
  #isScheduled = false;
  readonly #runScheduled = () => this.#runWaiting();

  nowMs(): number {
    return performance.now();
  }

  setTimer(delayMs: number, run: () => void): { cancel(): void; unref(): void } {
    let timer: NodeJS.Timeout;
    let hasRef = true;
    const arm = (leftMs: number): void => {
      timer = leftMs > delayMsMax ? setTimeout(arm, delayMsMax, leftMs - delayMsMax) : setTimeout(run, leftMs);
      if (!hasRef) timer.unref();
    };
    arm(Math.max(0, delayMs));
    return {
      cancel: () => clearTimeout(timer),
      unref: () => {
        hasRef = false;
        timer.unref();
      },
    };
  }

  endOfTurn(run: () => void): void {
    this.#waiting.push(run);
    this.#schedule();
  }

  /**
   * Same as `endOfTurn`, because this clock runs a callback queued while the event loop turn is ending in a later round
   * of the same turn.
   */
  afterTurn(run: () => void): void {
    this.endOfTurn(run);
  }

  #runWaiting(): void {
    // Callbacks queued by these callbacks (such as the flush of their responses) run in the same turn.
    for (let round = 0; round < roundCountMax && this.#waiting.length > 0; round++) {
      const waiting = this.#waiting;
      this.#waiting = [];
      for (const run of waiting) run();
    }
    this.#isScheduled = false;
    if (this.#waiting.length > 0) this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(this.#runScheduled);
  }
}

/** Node's clock for delays of any length. `setTimeout` fires after 1 ms when it is given more than 24.8 days. */
import { NodeClock } from "@etcd-ts/wire/node";

/** Longest delay that `setTimeout` accepts. */
export const timerMaxMs = 2 ** 31 - 1;

/** Splits long delays, such as a third of a year's TTL, into several timers. */
export class LongTimerClock extends NodeClock {
  override setTimer(delayMs: number, run: () => void): { cancel(): void } {
    if (delayMs <= timerMaxMs) return super.setTimer(Math.max(0, delayMs), run);
    let timer = super.setTimer(timerMaxMs, () => {
      timer = this.setTimer(delayMs - timerMaxMs, run);
    });
    return { cancel: () => timer.cancel() };
  }
}

/** Detects a busy event loop: one that spends more time running, or waiting for a CPU, than waiting for I/O. */

/** Minimum length of one measurement window. */
const watchMs = 100;
const busyShareMin = 0.5;

/** The time sources of a `LoopLoad`. Each returns a cumulative time since the event loop's thread started. */
export interface LoopTimes {
  nowMs(): number;
  /** Returns the total time spent waiting for I/O, including the delay until the thread is scheduled again. */
  idleMs(): number;
  /** Returns the total time spent waiting for a CPU, or undefined if the system does not report it. */
  starvedMs(): number | undefined;
}

/** Estimates event loop load over the window between two `isBusy` calls that are at least `watchMs` apart. */
export class LoopLoad {
  readonly #times: LoopTimes;
  #sinceMs = 0;
  #spareMs = 0;
  #isBusy = false;

  constructor(times: LoopTimes) {
    this.#times = times;
  }

  isBusy(): boolean {
    const nowMs = this.#times.nowMs();
    const watchedMs = nowMs - this.#sinceMs;
    if (watchedMs < watchMs) return this.#isBusy;
    const spareMs = this.#times.idleMs() - (this.#times.starvedMs() ?? 0);
    this.#isBusy = watchedMs - (spareMs - this.#spareMs) > busyShareMin * watchedMs;
    this.#sinceMs = nowMs;
    this.#spareMs = spareMs;
    return this.#isBusy;
  }
}

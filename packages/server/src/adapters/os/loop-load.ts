/** Tells whether the event loop is short of time: it works, or waits for a processor, for longer than it waits for input. */

/** How long the loop is watched for each verdict. */
const watchMs = 100;
const busyShareMin = 0.5;

/** Times of the event loop's thread, each in all since it began. */
export interface LoopTimes {
  nowMs(): number;
  /** Waiting for input, until the thread runs again. */
  idleMs(): number;
  /** Waiting for a processor; undefined where the system does not tell. */
  starvedMs(): number | undefined;
}

/** Judges the loop by the time between two questions that are at least `watchMs` apart. */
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

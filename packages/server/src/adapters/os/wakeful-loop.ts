/**
 * Busy-polls the event loop briefly after a turn while requests arrive in quick succession. Sleeping and waking up
 * costs 30 to 60 µs, partly on the client side, which performs the wakeup; a fast client's next request arrives sooner
 * than that. Polling stops after a late turn, when more than a few turns are late, and under CPU contention. In a
 * cluster, every put waits for the other members much longer than polling is worthwhile.
 */

/** Maximum time to poll after a turn. A turn that starts later than this is late. */
const awakeMsMax = 0.2;
/** The fraction of late turns above which polling stops, and the weight of the newest turn in that moving average. */
const lateShareMax = 0.05;
const newShare = 1 / 32;
/** Length of the window over which CPU contention is measured. */
const watchMs = 100;
/** CPUs are contended if this thread waits for one for more than this fraction of the time. */
const scarceShare = 0.02;

/** The clock and event loop access that busy polling needs. */
export interface WakefulLoopParts {
  nowMs(): number;
  /** Runs a callback in the next event loop iteration, without letting the loop block. */
  inNextRound(run: () => void): void;
  /** Total time this thread was runnable but waiting for a CPU; undefined if the system does not report it. */
  starvedMs(): number | undefined;
}

/** Busy-polls the event loop between turns that follow each other closely. */
export class WakefulLoop {
  readonly #parts: WakefulLoopParts;
  readonly #look = (): void => {
    this.#isLooking = false;
    if (!this.#isWaiting) return;
    const nowMs = this.#parts.nowMs();
    if (nowMs - this.#endedMs > awakeMsMax) this.#stopWaiting(nowMs);
    else this.#lookAgain();
  };
  #endedMs = 0;
  /** True if the last turn began within `awakeMsMax` of the previous one. */
  #isQuick = false;
  /** Exponential moving average of the fraction of late turns. */
  #lateShare = 1;
  /** True while the loop is idle and polling. */
  #isWaiting = false;
  #isLooking = false;
  /** Whether CPU contention is low enough to allow polling. */
  #isWelcome = false;
  #watch = { startMs: 0, starvedMs: 0 };
  #awakeMs = 0;

  constructor(parts: WakefulLoopParts) {
    this.#parts = parts;
  }

  /** Total time spent polling with no work to do. */
  get awakeMs(): number {
    return this.#awakeMs;
  }

  /** Records that a turn ended with no work pending, and starts polling if that is worthwhile. */
  turnEnded(): void {
    const nowMs = this.#parts.nowMs();
    this.#endedMs = nowMs;
    if (!this.#isQuick || this.#lateShare > lateShareMax) return;
    const { startMs, starvedMs: before } = this.#watch;
    if (nowMs - startMs >= watchMs) {
      const starvedMs = this.#parts.starvedMs() ?? Number.POSITIVE_INFINITY;
      this.#isWelcome = starvedMs - before <= scarceShare * (nowMs - startMs);
      this.#watch = { startMs: nowMs, starvedMs };
    }
    if (!this.#isWelcome) return;
    this.#isWaiting = true;
    this.#lookAgain();
  }

  /** Records that a turn began, and stops polling. */
  turnBegan(): void {
    const nowMs = this.#parts.nowMs();
    this.#isQuick = nowMs - this.#endedMs <= awakeMsMax;
    this.#lateShare += newShare * ((this.#isQuick ? 0 : 1) - this.#lateShare);
    this.#stopWaiting(nowMs);
  }

  #lookAgain(): void {
    if (!this.#isLooking) this.#parts.inNextRound(this.#look);
    this.#isLooking = true;
  }

  #stopWaiting(nowMs: number): void {
    if (this.#isWaiting) this.#awakeMs += nowMs - this.#endedMs;
    this.#isWaiting = false;
  }
}

/**
 * Keeps the event loop awake for a moment after a turn, while input comes in quick succession. To let the process sleep and have it
 * woken takes 30 to 60 µs, on the side of the client too, which has to do the waking; a quick client's next request is there sooner.
 *
 * The loop sleeps as soon as a turn came late, where more than a few do, and where others want the processor. Members of a cluster wait for
 * each other with every put, much longer than it pays to stay awake.
 */

/** How long the loop stays awake; input that comes later than this finds it asleep. */
const awakeMsMax = 0.2;
/** The share of late turns above which staying awake is not worth it, and the share that the last turn has in that average. */
const lateShareMax = 0.05;
const newShare = 1 / 32;
/** Over how long it is watched whether processors are scarce. */
const watchMs = 100;
/** They are scarce when this thread has to wait for one for more than this share of the time. */
const scarceShare = 0.02;

/** The clock and the event loop to stay awake in. */
export interface WakefulLoopParts {
  nowMs(): number;
  /** Calls back after one more round of the event loop, which does not sleep. */
  inNextRound(run: () => void): void;
  /** How long this thread could have run and had no processor, in all; undefined where the system does not tell. */
  starvedMs(): number | undefined;
}

/** See the top of this file. */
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
  /** The last turn followed the one before it at once. */
  #isQuick = false;
  /** How many of the last turns came too late to stay awake for; those before them count less and less. */
  #lateShare = 1;
  /** Nothing is to be done, and the loop is kept awake. */
  #isWaiting = false;
  #isLooking = false;
  /** Whether there are processors enough to stay awake. */
  #isWelcome = false;
  #watch = { startMs: 0, starvedMs: 0 };
  #awakeMs = 0;

  constructor(parts: WakefulLoopParts) {
    this.#parts = parts;
  }

  /** How long the loop was kept awake with nothing to do, in all. */
  get awakeMs(): number {
    return this.#awakeMs;
  }

  /** A turn is through, and nothing is left to do. */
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

  /** There is something to do again. */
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

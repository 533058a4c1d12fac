/**
 * Guesses how many proposals the next batch will have. Writers that each wait for their answer fall into two groups: one is answered while the
 * other's batch runs. If a batch waits for those just answered, all share one round of syncs and messages instead of two.
 *
 * Writers that do not come back make the others wait in vain. So right guesses earn credit and wrong ones cost more of it; without any,
 * nobody is expected for a second.
 *
 * Requests at a rate of their own must not be taken for such writers: waiting for them makes the guess come true, and holds all others to
 * their rate. So the guess is the least of several counts, and now and then one less, which shows whether the last to come was needed.
 */

/** Fewer writers gain nothing by one batch, and more fill two. */
const writersMin = 4;
const writersMax = 32;
/** Batches whose counts make a guess, and of how many guesses one is too low on purpose. */
const countsKept = 4;
const trialEvery = 8;
const creditMax = 64;
/** Right guesses that make up for a wrong one. */
const wrongGuessCost = 8;
const pauseMs = 1000;

/** Counts proposals from batch to batch. */
export class ReturningWriters {
  /** Writers that were counted at the last commits, as a ring. */
  readonly #counts = new Array<number>(countsKept).fill(0);
  #commits = 0;
  #waiting = 0;
  #underWay = 0;
  #expected = 0;
  #credit = wrongGuessCost;
  #pausedUntilMs = 0;

  /** Whether fewer proposals wait than are expected. */
  get areMissing(): boolean {
    return this.#waiting < this.#expected;
  }

  /** Counts proposals for the next batch. */
  arrived(count: number): void {
    this.#waiting += count;
  }

  /** Expects the writers of the last batch back, beside those that wait; to be called when it is committed. */
  answered(nowMs: number): void {
    this.#counts[this.#commits++ % countsKept] = this.#waiting + this.#underWay;
    const writers = Math.min(...this.#counts) - (this.#commits % trialEvery === 0 ? 1 : 0);
    if (writers >= writersMin && writers <= writersMax && nowMs >= this.#pausedUntilMs) this.#expected = writers;
  }

  /** Expects nobody any more; where some were missing, that counts as a wrong guess. */
  giveUp(nowMs: number): void {
    if (this.areMissing) this.#credit -= wrongGuessCost;
    this.#expected = 0;
    if (this.#credit >= 0) return;
    this.#credit = wrongGuessCost;
    this.#pausedUntilMs = nowMs + pauseMs;
  }

  /** Notes that all which waited have become a batch. */
  batchBegan(): void {
    if (this.#expected > 0) this.#credit = Math.min(creditMax, this.#credit + 1);
    this.#underWay = this.#waiting;
    this.#waiting = 0;
    this.#expected = 0;
  }
}

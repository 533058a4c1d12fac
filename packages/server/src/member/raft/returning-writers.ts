/**
 * Predicts how many proposals the next batch will have. Closed-loop writers, which wait for each response before they
 * write again, split into two groups that alternate between batches. If a batch waits for the writers that were just
 * acknowledged, all of them share one round of fsyncs and messages instead of two.
 *
 * Waiting for a writer that does not write again delays the others needlessly. So a correct prediction earns one credit
 * and a wrong one costs several. When the credit runs out, prediction pauses for a second.
 *
 * Open-loop (fixed-rate) requests must not be mistaken for closed-loop writers: waiting for them makes the prediction
 * come true and throttles all other writers to their rate. So the prediction is the minimum of several recent counts,
 * and is periodically lowered by one to test whether waiting for the last arrival was necessary.
 */

/**
 * Minimum and maximum number of writers for which a batch waits. Fewer writers gain nothing from sharing a batch, and
 * more writers fill two batches.
 */
const writersMin = 4;
const writersMax = 32;
/**
 * `countsKept` is the number of recent batches whose writer counts a prediction uses. One of every `trialEvery`
 * predictions is deliberately too low by one.
 */
const countsKept = 4;
const trialEvery = 8;
const creditMax = 64;
/** The number of correct predictions that offset one wrong prediction. */
const mispredictionCost = 8;
const pauseMs = 1000;

/** Counts the proposals of each batch and predicts the size of the next one. */
export class ReturningWriters {
  /** Ring buffer of the writer counts at the most recent commits. */
  readonly #counts = new Array<number>(countsKept).fill(0);
  #commits = 0;
  #waiting = 0;
  #inFlight = 0;
  #expected = 0;
  #credit = mispredictionCost;
  #pausedUntilMs = 0;

  /** Whether fewer proposals are queued than predicted. */
  get areMissing(): boolean {
    return this.#waiting < this.#expected;
  }

  /** Adds `count` newly queued proposals to the count for the next batch. */
  arrived(count: number): void {
    this.#waiting += count;
  }

  /**
   * Predicts the next batch from the writers of the last batch plus those already queued. Call it when the last batch
   * commits.
   */
  batchCommitted(nowMs: number): void {
    this.#counts[this.#commits++ % countsKept] = this.#waiting + this.#inFlight;
    const writers = Math.min(...this.#counts) - (this.#commits % trialEvery === 0 ? 1 : 0);
    if (writers >= writersMin && writers <= writersMax && nowMs >= this.#pausedUntilMs) this.#expected = writers;
  }

  /** Clears the prediction. If predicted writers were still missing, the prediction counts as wrong. */
  giveUp(nowMs: number): void {
    if (this.areMissing) this.#credit -= mispredictionCost;
    this.#expected = 0;
    if (this.#credit >= 0) return;
    this.#credit = mispredictionCost;
    this.#pausedUntilMs = nowMs + pauseMs;
  }

  /** Records that all queued proposals were submitted as a batch. */
  batchBegan(): void {
    if (this.#expected > 0) this.#credit = Math.min(creditMax, this.#credit + 1);
    this.#inFlight = this.#waiting;
    this.#waiting = 0;
    this.#expected = 0;
  }
}

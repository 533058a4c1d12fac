/**
 * Predicts how many proposals the next batch will have. Closed-loop writers, which wait for each response before they write
 * again, split into two groups that alternate between batches. If a batch waits for the writers that were just acknowledged, all
 * of them share one round of fsyncs and messages instead of two.
 *
 * A writer that does not return delays the others for nothing. So a correct prediction earns one credit and a wrong one costs
 * several. When the credit runs out, prediction pauses for a second.
 *
 * Open-loop (fixed-rate) requests must not be mistaken for such writers: waiting for them makes the prediction come true and
 * throttles all other writers to their rate. So the prediction is the minimum of several recent counts, and is periodically
 * lowered by one to test whether waiting for the last arrival was necessary.
 */

/** The range of writer counts for which waiting helps: fewer writers gain nothing from sharing a batch, and more fill two batches. */
const writersMin = 4;
const writersMax = 32;
/** A prediction uses the counts of the last `countsKept` batches. One prediction in `trialEvery` is deliberately one too low. */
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

  /** Counts proposals for the next batch. */
  arrived(count: number): void {
    this.#waiting += count;
  }

  /** Predicts the next batch from the writers of the last batch plus those already queued. Call it when the last batch commits. */
  batchCommitted(nowMs: number): void {
    this.#counts[this.#commits++ % countsKept] = this.#waiting + this.#inFlight;
    const writers = Math.min(...this.#counts) - (this.#commits % trialEvery === 0 ? 1 : 0);
    if (writers >= writersMin && writers <= writersMax && nowMs >= this.#pausedUntilMs) this.#expected = writers;
  }

  /** Clears the prediction. If writers were still missing, it counts as wrong. */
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

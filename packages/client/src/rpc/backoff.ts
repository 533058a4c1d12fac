/** Exponential backoff with jitter, for streams that are reopened. */

/** Returns growing delays: none for the first retry, then from `minMs` up to `maxMs`, each with a jitter of ±25 %. */
export class Backoff {
  readonly #random: () => number;
  readonly #minMs: number;
  readonly #maxMs: number;
  #delayMs = 0;

  constructor(random: () => number, { minMs, maxMs }: { readonly minMs: number; readonly maxMs: number }) {
    this.#random = random;
    this.#minMs = minMs;
    this.#maxMs = maxMs;
  }

  /** Returns the delay before the next attempt. */
  next(): number {
    const delayMs = this.#delayMs * (0.75 + 0.5 * this.#random());
    this.#delayMs = Math.min(this.#maxMs, Math.max(this.#minMs, 2 * this.#delayMs));
    return delayMs;
  }

  /** Resets the delay to 0. Call it after an attempt has succeeded. */
  reset(): void {
    this.#delayMs = 0;
  }
}

/** Times of many requests, and what they say together. */

/** Collects the time that each request took. */
export class LoadStatistics {
  readonly #tookMs: number[] = [];
  readonly errors = new Map<string, number>();

  /** Records a request that got a response. */
  add(tookMs: number): void {
    this.#tookMs.push(tookMs);
  }

  /** Notes a request that failed. */
  addError(reason: string): void {
    this.errors.set(reason, (this.errors.get(reason) ?? 0) + 1);
  }

  /** Number of requests that got a response. */
  get count(): number {
    return this.#tookMs.length;
  }

  /** Time of the slowest request in seconds. */
  get slowestSeconds(): number {
    return this.#tookMs.reduce((most, ms) => Math.max(most, ms), 0) / 1000;
  }

  /** Standard deviation of the times in seconds. */
  get deviationSeconds(): number {
    const mean = this.#tookMs.reduce((sum, ms) => sum + ms, 0) / (this.count || 1);
    const squares = this.#tookMs.reduce((sum, ms) => sum + (ms - mean) ** 2, 0);
    return Math.sqrt(squares / (this.count || 1)) / 1000;
  }
}

/**
 * A latency histogram with logarithmic buckets, each 1 % wide, from a microsecond to minutes. Percentiles are accurate
 * to 1 %, and recording costs a logarithm and an increment, whatever the number of samples.
 */
const firstMs = 0.001;
const growth = Math.log(1.01);
const bucketCount = 1_900;

/** A histogram of latencies. A percentile is reported as the upper bound of the bucket that it falls into. */
export class LatencyHistogram {
  readonly #buckets = new Float64Array(bucketCount);
  #count = 0;

  /** How many latencies were recorded. */
  get count(): number {
    return this.#count;
  }

  /** Adds the latency of one operation. */
  record(latencyMs: number): void {
    const bucket = latencyMs <= firstMs ? 0 : Math.ceil(Math.log(latencyMs / firstMs) / growth);
    const index = Math.min(bucket, bucketCount - 1);
    this.#buckets[index] = (this.#buckets[index] ?? 0) + 1;
    this.#count++;
  }

  /**
   * Returns the latency that the fraction `share` (0 to 1) of all samples does not exceed, or 0 if there are no
   * samples.
   */
  percentileMs(share: number): number {
    let left = Math.ceil(this.#count * share);
    if (left === 0) return 0;
    for (let index = 0; index < bucketCount; index++) {
      left -= this.#buckets[index] ?? 0;
      if (left <= 0) return firstMs * Math.exp(index * growth);
    }
    return firstMs * Math.exp((bucketCount - 1) * growth);
  }

  /** Discards all samples, for the next measurement. */
  clear(): void {
    this.#buckets.fill(0);
    this.#count = 0;
  }
}

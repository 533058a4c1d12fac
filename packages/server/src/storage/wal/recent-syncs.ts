/** Keeps the latencies of a WAL's last fsyncs, so that members can compare their disks. */

const samplesMax = 64;
/** The minimum number of samples needed to report a median. */
const samplesMin = 5;

/** A ring buffer of the latest fsync latencies. Samples do not expire while the member is idle. */
export class RecentSyncs {
  readonly #samplesMs = new Float64Array(samplesMax);
  #count = 0;

  add(tookMs: number): void {
    this.#samplesMs[this.#count++ % samplesMax] = tookMs;
  }

  /**
   * The median of the recent fsync latencies, or undefined until there are enough samples. An isolated stall does not
   * affect a median.
   */
  get medianMs(): number | undefined {
    if (this.#count < samplesMin) return undefined;
    const sorted = this.#samplesMs.slice(0, this.#count).sort();
    return sorted[sorted.length >> 1];
  }
}

/** Time series of one name that are added up for a graph. */
import type { MetricsReader, ReadableSeries } from "../../ports/index.ts";

type Labels = ReadableSeries["labels"];

/** Adds up the series of a name whose labels are wanted; series that are declared later join them. */
export class SeriesGroup {
  readonly #metrics: MetricsReader;
  readonly #name: string;
  readonly #isWanted: (labels: Labels) => boolean;
  readonly #wanted: ReadableSeries[] = [];
  /** How many series of the name were checked so far. */
  #judged = 0;

  constructor(metrics: MetricsReader, name: string, isWanted: (labels: Labels) => boolean = () => true) {
    this.#metrics = metrics;
    this.#name = name;
    this.#isWanted = isWanted;
  }

  /** Returns the sum of all values as of now. */
  total(): number {
    let sum = 0;
    for (const series of this.#series()) sum += series.value();
    return sum;
  }

  /** Adds the durations that were counted so far, step by step. */
  addDurations(sums: Float64Array): void {
    for (const { durations } of this.#series())
      if (durations !== undefined)
        for (let step = 0; step < sums.length; step++) sums[step]! += durations.counts[step]!;
  }

  #series(): readonly ReadableSeries[] {
    const all = this.#metrics.seriesOf(this.#name);
    for (; this.#judged < all.length; this.#judged++) {
      const one = all[this.#judged]!;
      if (this.#isWanted(one.labels)) this.#wanted.push(one);
    }
    return this.#wanted;
  }
}

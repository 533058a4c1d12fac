/**
 * A histogram of durations for graphs, with four steps per doubling, from a microsecond to half an hour. The Prometheus
 * buckets begin at a millisecond, and most operations are faster than that.
 *
 *   step        0  1  2  3  4  5  6  7  8   9   10  …
 *   from µs on  0  1  2  3  4  5  6  7  8   10  12  …
 */

/** Number of histogram buckets, which are called steps here. */
export const durationSteps = 120;
const microsecondsMax = 2 ** 31 - 1;

/** A histogram of durations. Recording one costs a few instructions. */
export class DurationCounts {
  /** The number of durations recorded in each histogram bucket (step). It is never reset. */
  readonly counts = new Float64Array(durationSteps);
  /** The total number of recorded durations, over all histogram buckets (steps). */
  total = 0;

  /** Counts one duration. Durations are capped at `microsecondsMax`, about 36 minutes. */
  add(seconds: number): void {
    this.counts[stepOf(Math.min(seconds * 1e6, microsecondsMax) | 0)]!++;
    this.total++;
  }
}

function stepOf(microseconds: number): number {
  if (microseconds < 4) return Math.max(0, microseconds);
  const doublings = 31 - Math.clz32(microseconds);
  return (doublings - 1) * 4 + ((microseconds >>> (doublings - 2)) & 3);
}

/** Returns the lower bound of a step, in microseconds. */
function startOf(step: number): number {
  return step < 4 ? step : (4 + (step & 3)) * 2 ** ((step >> 2) - 1);
}

/** Returns a quantile of the recorded durations in milliseconds, or `NaN` if there are none. */
export function quantileMs(counts: Float64Array, share: number): number {
  let total = 0;
  for (let step = 0; step < durationSteps; step++) total += counts[step]!;
  if (total === 0) return Number.NaN;
  let left = share * total;
  for (let step = 0; step < durationSteps; step++) {
    const count = counts[step]!;
    if (count > 0 && left <= count)
      return (startOf(step) + (left / count) * (startOf(step + 1) - startOf(step))) / 1000;
    left -= count;
  }
  return startOf(durationSteps) / 1000;
}

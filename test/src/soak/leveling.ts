/** Decides whether a resource has leveled off. The first third of a run is warm-up; the last third is compared with the middle one. */

/** The fraction by which the mean may grow from the middle third to the last. */
const toleratedGrowth = 0.1;
const fewestSamples = 6;

/** The means of the middle and the last third of the samples, and the verdict. */
export interface Trend {
  readonly middle: number;
  readonly last: number;
  readonly isLevel: boolean;
}

/** Returns whether evenly spaced samples have leveled off. Growth of up to `noise` is tolerated. Too few samples count as not level. */
export function trendOf(samples: readonly number[], noise: number): Trend {
  const third = Math.floor(samples.length / 3);
  const middle = meanOf(samples.slice(-2 * third, -third));
  const last = meanOf(samples.slice(-third));
  const isLevel = samples.length >= fewestSamples && last - middle <= Math.max(noise, middle * toleratedGrowth);
  return { middle, last, isLevel };
}

function meanOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

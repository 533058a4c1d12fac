/**
 * Decides whether a resource has leveled off. The first third of a run is warm-up; the last third is compared with the
 * middle one.
 */

/** Maximum relative growth of the mean from the middle third of the samples to the last third. */
const toleratedGrowth = 0.1;
const fewestSamples = 6;

/** The trend of a series: the means of its middle third and of its last third, and whether it has leveled off. */
export interface Trend {
  readonly middle: number;
  readonly last: number;
  readonly isLevel: boolean;
}

/**
 * Returns the trend of evenly spaced samples. Growth of up to `noise`, or up to 10%, counts as level. Too few samples
 * do not.
 */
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

/** Compares two servers round by round, so that a change of the machine's speed between rounds cancels out. */
import { brief } from "./comparison.ts";
import { median } from "./median.ts";

/** The median of the rounds' ratios, and its standard error if there are at least three rounds. */
export interface PairedRatio {
  readonly value: number;
  readonly error: number | undefined;
}

/** The standard error of a median, as a multiple of that of a mean, for normally distributed values. */
const medianErrorFactor = Math.sqrt(Math.PI / 2);

/** Returns the ratio of the first server to the second, over the rounds in which both have a figure. */
export function pairedRatio(
  ours: readonly (number | undefined)[],
  other: readonly (number | undefined)[],
): PairedRatio | undefined {
  const ratios = ours.flatMap((figure, round) => (figure && other[round] ? figure / other[round] : []));
  const value = median(ratios);
  if (value === undefined) return undefined;

  const logs = ratios.map(Math.log);
  const mean = logs.reduce((sum, log) => sum + log) / logs.length;
  const variance = logs.reduce((sum, log) => sum + (log - mean) ** 2, 0) / (logs.length - 1);
  return { value, error: logs.length < 3 ? undefined : value * medianErrorFactor * Math.sqrt(variance / logs.length) };
}

/** Formats a ratio for the end of a table cell, such as ` (2.10 ± 0.08)`; empty if there is none. */
export function ratioText(ratio: PairedRatio | undefined): string {
  if (ratio === undefined) return "";
  return ` (${brief(ratio.value)}${ratio.error === undefined ? "" : ` ± ${ratio.error.toFixed(2)}`})`;
}

/** The result that both replayers report. */

/** The comparison of one step with its recording. */
export interface StepResult {
  readonly scenario: string;
  /** The position in the scenario, from 1. */
  readonly step: number;
  readonly request: string;
  /** Empty if the response matches. Each starts with the path of a value, followed by a colon. */
  readonly differences: readonly string[];
}

/** Returns one line that names the step and its differences. */
export function describeResult({ scenario, step, request, differences }: StepResult): string {
  return `${scenario} step ${step} [${request}]: ${differences.join("; ")}`;
}

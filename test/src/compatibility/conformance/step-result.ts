/** The result of a replayed step, shared by the gRPC and HTTP replayers. */

/** The comparison of one step with its recording. */
export interface StepResult {
  readonly scenario: string;
  /** The step's position in the scenario, counted from 1. */
  readonly step: number;
  readonly request: string;
  /** The differences from the recording, if any. Each starts with the path of a value, followed by a colon. */
  readonly differences: readonly string[];
}

/** Returns one line that names the step and its differences. */
export function describeResult({ scenario, step, request, differences }: StepResult): string {
  return `${scenario} step ${step} [${request}]: ${differences.join("; ")}`;
}

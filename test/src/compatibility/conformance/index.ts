export { grpcChecks, httpChecks, type ReplayOptions } from "./replay-checks.ts";
export type { StepResult } from "./step-result.ts";

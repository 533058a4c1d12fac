export type { Access, Action, Advice } from "./advice.ts";
export type { EndpointResult } from "./cluster-view.ts";
export { bareDiagnosis, certificateWarningMsDefault, diagnose, diagnoseEndpoints } from "./diagnose.ts";
export { Doctor, diagnosticLogin } from "./doctor.ts";
export { findSplit } from "./endpoint-checks.ts";
export { type CheckName, catchUpMsMax, checkNames, type Diagnosis, examinationMsMax } from "./finding.ts";
export { RejoinCheck } from "./rejoin-check.ts";
export { quarantineOf, waitingProblem } from "./waiting-problem.ts";

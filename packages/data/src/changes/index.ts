export { batchChanges, type ChangeBatch, guardRevision } from "./batch-changes.ts";
export { moveKey, moveProblem, type PrefixMove } from "./move-key.ts";
export { actionOf, differs, type KeyChange, pairKeys } from "./pair-keys.ts";
export { type ImportPolicy, type ImportStep, leasePolicies, planImport, pruneProblem } from "./plan-import.ts";
export { liveLeaseOf, planRollback, type RollbackPlan } from "./plan-rollback.ts";
export { type KeySpan, readAround, type SpanReader } from "./read-around.ts";

export { batchChanges, type ChangeBatch, guardRevision } from "./batch-changes.ts";
export { actionOf, differs, type KeyChange, pairKeys } from "./pair-keys.ts";
export { type ImportPolicy, type ImportStep, leasePolicies, planImport, pruneProblem } from "./plan-import.ts";

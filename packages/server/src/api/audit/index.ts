export { AuditLog } from "./audit-log.ts";
export { type AuditFailurePolicy, AuditWriter } from "./audit-writer.ts";
export { findChanges } from "./find-changes.ts";

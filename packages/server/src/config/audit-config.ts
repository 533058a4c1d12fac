/** Reads the flags of the audit log. */
import type { AuditFailurePolicy } from "../api/audit/index.ts";
import type { LogRotation } from "../ports/index.ts";
import type { Settings } from "./settings.ts";

const bytesPerMebibyte = 1024 * 1024;

/** Where the audit log goes, what it records, and what happens when it cannot be written. */
export interface AuditConfig {
  /** The destination of the audit log: a file path, or `stdout`. */
  readonly path: string;
  readonly logsReads: boolean;
  readonly onFailure: AuditFailurePolicy;
  readonly rotation: LogRotation;
}

/** Returns the audit log's settings, or undefined if it is off. */
export function readAudit(settings: Settings): AuditConfig | undefined {
  const path = settings.text("audit-log");
  if (path === "") return undefined;
  return {
    path,
    logsReads: settings.switch("audit-log-reads"),
    onFailure: settings.text("audit-log-on-failure") as AuditFailurePolicy,
    rotation: {
      sizeBytesMax: settings.number("audit-log-max-size") * bytesPerMebibyte || Number.POSITIVE_INFINITY,
      backupsMax: settings.number("audit-log-max-backups"),
      ageDaysMax: 0,
      usesLocalTime: false,
      compresses: false,
    },
  };
}

export { Backup } from "./backup.ts";
export type { BackupOptions } from "./backup-context.ts";
export { type BackupStatus, backupStatusResponse } from "./backup-status.ts";
export { provenEntriesAfter } from "./proven-entries.ts";
export type { Replay, ReplayProgress } from "./replay.ts";
export { detachFromCluster, restorePoint } from "./restore-point.ts";
export {
  mandateOf,
  readTimelineRecord,
  recordBranch,
  recordTimeline,
  type TimelineRecord,
  timelineRecordsIn,
} from "./timeline-record.ts";
export { type Verified, verifyTimeline } from "./verify-timeline.ts";
export { withoutSecrets } from "./without-secrets.ts";

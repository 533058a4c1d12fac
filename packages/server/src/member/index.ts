export {
  type BackupOptions,
  type BackupStatus,
  detachFromCluster,
  type Replay,
  type ReplayProgress,
  restorePoint,
  type Verified,
  verifyTimeline,
} from "../backup/index.ts";
export { isJournalDirectory } from "../journal/journal-directory.ts";
export { checkRestorable, restoreJournal } from "../journal/restore-journal.ts";
export { startJournalMember } from "../journal/start-journal-member.ts";
export type { LeaseTimeToLive } from "../lease/index.ts";
export { type ClientTraffic, trackTraffic } from "../limits/client-traffic.ts";
export { ConnectionQueue } from "../limits/connection-queue.ts";
export type { Overload } from "../limits/create-overload.ts";
export { FairScheduler } from "../limits/fair-scheduler.ts";
export { MemoryGuard } from "../limits/memory-guard.ts";
export { takesUploads } from "../limits/proposal-budget.ts";
export { type Obstacle, WaitQueue } from "../limits/wait-queue.ts";
export type { ChangeOutcome } from "./cluster/membership-changes.ts";
export { Member } from "./member.ts";
export type { LocalPorts, MemberOptions, MemberPorts } from "./member-options.ts";
export { memberPaths } from "./member-options.ts";
export {
  Admission,
  type AdmissionCheck,
  type Client,
  type ClientRequest,
  clientAddressOf,
  type Delay,
  isDelay,
  type Refusal,
  type RequestKind,
  type RequestObserver,
  type RequestRecorder,
  type RequestResult,
  requestBytesOf,
  type WatchCreation,
} from "./requests/admission.ts";
export { ApplyMonitor } from "./requests/apply-monitor.ts";
export type { RequestDone } from "./requests/proposer.ts";
export { leaseGrantCostBytes, putCostBytes, Quota, txnCostBytes } from "./requests/quota.ts";
export { declareAnswerTimes, type RequestTimes } from "./requests/request-times.ts";
export { backUpV2 } from "./start/back-up-v2.ts";
export { exportSnapshot } from "./start/export-snapshot.ts";
export { type ExportedStore, type ExportOptions, exportStore } from "./start/export-store.ts";
export { refuseIncomplete } from "./start/new-directory.ts";
export { scheduleRebuild } from "./start/rebuild-store.ts";
export { type RestoreOptions, type RestorePorts, restoreMember } from "./start/restore-member.ts";
export { startMember } from "./start/start-member.ts";

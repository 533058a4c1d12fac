export type { LeaseTimeToLive } from "../state/lease/index.ts";
export { confirmLeadership } from "./cluster/confirm-leadership.ts";
export { departureMs } from "./cluster/departures.ts";
export {
  entriesAfter,
  generationsOf,
  hasWritesBeyond,
  isClientWrite,
  judgeRemoval,
  type OwnHistory,
} from "./cluster/judge-removal.ts";
export { LeaseCalls } from "./cluster/lease-calls.ts";
export { MemberCluster, type PeerConnection } from "./cluster/member-cluster.ts";
export type { MessageFilter } from "./cluster/member-peers.ts";
export type { ChangeOutcome } from "./cluster/membership-changes.ts";
export { checkAuthor, jsonSection, PeerReport, type ReportSection, requestSection } from "./cluster/peer-report.ts";
export { servePeer } from "./cluster/peer-requests.ts";
export { type CreateMember, createMember } from "./create-member.ts";
export { LeaderHistory } from "./election/leader-history.ts";
export { PeerHashes } from "./integrity/peer-hashes.ts";
export { VersionMonitor } from "./leader/version-monitor.ts";
export type { LocalState } from "./local-state.ts";
export { Member } from "./member.ts";
export type { MemberCore } from "./member-core.ts";
export type { AutomaticAction, MemberEvents, Supersession } from "./member-events.ts";
export type {
  AutopilotSettings,
  LocalPorts,
  MemberOptions,
  MemberPorts,
  RecoveryTerms,
  Resumption,
  StartTerms,
} from "./member-options.ts";
export { requestTimeoutMs } from "./member-options.ts";
export { memberPaths, pathsInMember } from "./member-paths.ts";
export type { MemoryBudgets } from "./memory-budgets.ts";
export { highMemoryShare, memoryBudgets } from "./memory-budgets.ts";
export { backUpV2 } from "./offline/back-up-v2.ts";
export { exportSnapshot } from "./offline/export-snapshot.ts";
export { type ExportedStore, type ExportOptions, exportStore } from "./offline/export-store.ts";
export { LogReplay, openOfflineState } from "./offline/log-replay.ts";
export { type RestoreOptions, type RestoreRecovery, restoreMember } from "./offline/restore-member.ts";
export { WalFeed } from "./raft/wal-feed.ts";
export type { WitnessLink } from "./raft/witness-link.ts";
export { recordAction } from "./record-action.ts";
export type { LeaderView, LogConsumer, ReplicatedLog, Submission } from "./replicated-log.ts";
export type { ClusterOperations, CreateReplication, PeerRelay, Replication } from "./replication.ts";
export {
  type ClientRequestId,
  encodeRequestId,
  type FieldWithId,
  type LogPosition,
  positionMax,
} from "./request-ids/client-request-id.ts";
export { FinalError } from "./request-ids/request-id-history.ts";
export {
  Admission,
  type AdmissionCheck,
  type Client,
  type ClientRequest,
  clientAddressOf,
  type Delay,
  isDelay,
  type Refusal,
  type RequestObserver,
  type RequestRecorder,
  type RequestResult,
  requestBytesOf,
  type WatchCreation,
} from "./requests/admission.ts";
export { ApplyMonitor } from "./requests/apply-monitor.ts";
export { leaseGrantCostBytes, putCostBytes, txnCostBytes } from "./requests/backend-quota.ts";
export { catchUp } from "./requests/catch-up.ts";
export { EntryApplier } from "./requests/entry-applier.ts";
export { commitNoOp } from "./requests/no-op.ts";
export { RequestIds } from "./requests/pending-requests.ts";
export { type IsAwaited, promptMs, type RequestDone } from "./requests/proposer.ts";
export { forgetRefused, wasRefused } from "./requests/refused-changes.ts";
export type { ProposeOptions } from "./requests/request-path.ts";
export { declareResponseTimes, type RequestTimes } from "./requests/request-times.ts";
export type { Service } from "./services.ts";
export { type EndableView, endable } from "./snapshot/endable-view.ts";
export { readSnapshotFile, snapshotFileContent } from "./snapshot/snapshot-file.ts";
export { decodeContent, encodeContent, encodePairs, StoreContentError } from "./snapshot/store-content.ts";
export { largestPart, type SpaceCause } from "./space/space-policy.ts";
export { followLog, isInEveryMajority, type LogEnd, type StoredHistory } from "./start/follow-log.ts";
export type { MemberState, StatePorts, StateSource } from "./start/member-state.ts";
export { closeState, openState, reloadState } from "./start/member-state.ts";
export { readableMembersIn } from "./start/members-in-database.ts";
export { isJournalDirectory, journalMarkerPath } from "./start/missing-log.ts";
export { refuseIncomplete } from "./start/new-directory.ts";
export { whenFree } from "./start/open-storage.ts";
export type { StartPlan } from "./start/plan-start.ts";
export { scheduleRebuild } from "./start/rebuild-store.ts";
export type { MemberCallbacks, OpenDirectory, RaftStart } from "./start/start-member.ts";
export { closeDirectory, openDirectory, startRaftMember } from "./start/start-member.ts";
export type { Identity } from "./start/stored-log.ts";
export { readLog } from "./start/stored-log.ts";

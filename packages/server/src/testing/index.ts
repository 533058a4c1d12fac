/**
 * The package's `/testing` entry, for simulations and tests outside this package. Nothing in this package imports it.
 */
export { SeededRandom } from "@etcd-ts/raft/testing";
export { LmdbBackend, NodeDisk, openSha256, PostgresJournal, unreadMetrics } from "../adapters/index.ts";
export { MemoryNetwork } from "../adapters/memory/index.ts";
export { DatagramReceiver } from "../adapters/testing/index.ts";
export { clientRouteRules, defaultRouteRule, peerRouteRules, routeRuleOf } from "../api/http/index.ts";
export { legacyTraits } from "../api/legacy/index.ts";
export { plainPasswords } from "../api/v3/testing/index.ts";
export { type ClientPort, noPeers, obeyTrigger, PeerServer, runServer, startServer } from "../composition/index.ts";
export { type FlagRow, flagRows, parseConfig, reportedVersions, type ServerConfig } from "../config/index.ts";
export {
  ArchiveError,
  ArchiveGapError,
  chooseTimeline,
  currentTimelines,
  deleteTimeline,
  type Ends,
  emptyFacts,
  endsOf,
  findSuccessor,
  type Heartbeat,
  isArchiveDamage,
  isHeartbeatName,
  isPlainName,
  type Line,
  locateTarget,
  type Mandate,
  makeDefault,
  nextRecord,
  obsoleteTimelines,
  openQuestions,
  type ProductionRecord,
  parseCheckpointName,
  parseSegmentName,
  partsFolder,
  questionsOfRunning,
  recordFor,
  restorableRanges,
  standingIn,
  standingOf,
  type TimelineReason,
} from "../features/backup/archive/index.ts";
export { detachFromCluster, mandateOf } from "../features/backup/index.ts";
export { keyIdOfObject, MemoryObjectStore, type ObjectOperation } from "../features/backup/testing/index.ts";
export { extensionKinds } from "../features/index.ts";
export {
  Joining,
  type Keep,
  type RecoveryOptions,
  type RecoveryResult,
  requestRecovery,
  type WaitingReport,
  waitCauses,
  waitingPage,
  writeDecision,
} from "../features/joining/index.ts";
export {
  type JournalDatabase,
  JournalError,
  type JournalOrigin,
  JournalUnavailableError,
} from "../features/journal/index.ts";
export { type JournalLink, journalDatabaseContract, MemoryJournal } from "../features/journal/testing/index.ts";
export { onlyOnce, RecoveryTrigger, revisionAbove } from "../features/recovery/index.ts";
export {
  type ClusterHost,
  FakeCluster,
  FakeJournalCluster,
  MemoryArchive,
  OfflineHost,
} from "../features/testing/index.ts";
export { WitnessRecord } from "../features/witness/index.ts";
export { AssertionError } from "../lib/assert.ts";
export { MemberCluster, memberPaths, restoreMember, WalFeed } from "../member/index.ts";
export { baseOptions } from "../member/testing/index.ts";
export { guardRefusal, requestHeaders } from "../peer/index.ts";
export { WireLinks } from "../peer/testing/index.ts";
export type {
  ArrivedRequest,
  LinkHeaders,
  LinkRequest,
  LinkResponse,
  LogFields,
  PeerConnector,
  PeerEndpoint,
  StreamEvents,
} from "../ports/index.ts";
export { buckets, DiskError, forwardTypes, isForward, ObjectStoreError, silenceReason } from "../ports/index.ts";
export type { DiskOperation, FakeDiskOptions } from "../ports/testing/index.ts";
export {
  FakeClock,
  FakeDisk,
  LonelyNetwork,
  MemoryWitnessStore,
  objectStoreContract,
  PowerCutError,
  RecordedMetrics,
  type WitnessOperation,
  witnessStoreContract,
} from "../ports/testing/index.ts";
export { nobody } from "../state/auth/index.ts";
export { formatId } from "../state/membership/index.ts";
export { decodeRevisionKey, isFailure } from "../state/mvcc/index.ts";
export { MemoryBackend, MemoryDisk } from "../storage/backend/testing/index.ts";
export { CommittedCursor, Wal, WalCorruptionError, WalFailedError } from "../storage/wal/index.ts";
export { type DurableLog, DurableWal } from "../storage/wal/testing/index.ts";

export { SeededRandom } from "@etcd-ts/raft/testing";
export { openSha256, PostgresJournal } from "../adapters/index.ts";
export { MemoryNetwork, type NetworkFaults } from "../adapters/memory/index.ts";
export { clientRouteRules, defaultRouteRule, peerRouteRules, type RouteRule, routeRuleOf } from "../api/http/index.ts";
export { localFacts } from "../composition/index.ts";
export { type FlagRow, flagRows, parseConfig, type ServerConfig } from "../config/index.ts";
export {
  ArchiveError,
  ArchiveGapError,
  chooseTimeline,
  deleteTimeline,
  isArchiveDamage,
  isHeartbeatName,
  locateTarget,
  obsoleteTimelines,
  setDefaultTimeline,
  standingOf,
} from "../features/backup/archive/index.ts";
export { detachFromCluster } from "../features/backup/index.ts";
export { extensionKinds, startJournalMember } from "../features/index.ts";
export {
  Joining,
  type JoiningOptions,
  PeerAuth,
  requestRejoin,
  type WaitingReport,
  waitingPage,
} from "../features/joining/index.ts";
export {
  type JournalDatabase,
  JournalError,
  type JournalOrigin,
  JournalUnavailableError,
} from "../features/journal/index.ts";
export { type JournalLink, journalDatabaseContract, MemoryJournal } from "../features/journal/testing/index.ts";
export {
  type RecoveryOptions,
  type RecoveryResult,
  RecoveryTrigger,
  requestRecovery,
} from "../features/recovery/index.ts";
export { AssertionError } from "../lib/assert.ts";
export { memberPaths, restoreMember } from "../member/index.ts";
export { PeerTransport } from "../peer/index.ts";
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
export {
  DiskError,
  forwardTypes,
  ObjectStoreError,
  objectStoreContract,
  type PeerRelease,
  silenceReason,
  witnessStoreContract,
} from "../ports/index.ts";
export { nobody } from "../state/auth/index.ts";
export { formatId } from "../state/membership/index.ts";
export { isFailure } from "../state/mvcc/index.ts";
export { WalCorruptionError, WalFailedError } from "../storage/wal/index.ts";
export { baseOptions } from "../member/testing/base-options.ts";
export { DatagramReceiver } from "../adapters/testing/datagram-receiver.ts";
export type { DiskFault, DiskOperation } from "../ports/testing/disk-operation.ts";
export { PowerCutError } from "../ports/testing/disk-operation.ts";
export { FakeClock } from "../ports/testing/fake-clock.ts";
export type { FakeDiskOptions } from "../ports/testing/fake-disk.ts";
export { FakeDisk } from "../ports/testing/fake-disk.ts";
export type { Survival } from "../ports/testing/fake-file.ts";
export { survivals } from "../ports/testing/fake-file.ts";
export { LifeClock } from "../ports/testing/life-clock.ts";
export { LonelyNetwork } from "../ports/testing/lonely-network.ts";
export { MemoryArchive } from "../features/testing/memory-archive.ts";
export { type BeforeCommit, MemoryBackend, MemoryDisk } from "../storage/backend/testing/memory-backend.ts";
export { keyIdOfObject, MemoryObjectStore, type ObjectOperation } from "../features/backup/testing/memory-object-store.ts";
export { MemoryWitnessStore, type WitnessOperation } from "../ports/testing/memory-witness-store.ts";
export { fromHex, recordedEntries, toHex } from "../state/apply/testing/recorded-entries.ts";
export { RecordedMetrics } from "../ports/testing/recorded-metrics.ts";
export { WireLinks } from "../peer/testing/wire-links.ts";

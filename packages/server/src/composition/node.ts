/**
 * Entry point `@etcd-ts/server/node`: offline operations on a stopped member's data directory and on archives, and the
 * listener, logger, monitoring, signal handling and discovery that a proxy shares with the server.
 */
export {
  collectGarbage,
  describeCertificate,
  guardingOwners,
  handleDaemonSignals,
  NodeClock,
  notifyServiceManager,
  openArchive,
  openWitnessStore,
  PageServer,
  PinoLogger,
  parseRevocationLists,
  renamePathNow,
  type ServiceState,
  scavenge,
  syncPathNow,
  system,
} from "../adapters/index.ts";
export { type ArchivePoint, isArchiveUrl, parseArchiveUrl } from "../features/backup/archive/index.ts";
export type { RestoreOptions } from "../member/index.ts";
export type { HttpHandler, HttpResponse, HttpRoute, Logger, Metrics } from "../ports/index.ts";
export { openProxyListener, type ProxyTls } from "./client/open-proxy-listener.ts";
export { createProxyMonitoring } from "./client/proxy-monitoring.ts";
export {
  type ArchiveSource,
  exportArchive,
  type ListedTimeline,
  listArchive,
  restoreArchive,
  verifyArchive,
  withArchivePoint,
} from "./offline/archive-tools.ts";
export { pruneArchive, setArchiveDefault } from "./offline/archive-upkeep.ts";
export {
  backUpDirectory,
  cancelDirectoryRecovery,
  chooseInDirectory,
  defragmentDirectory,
  exportDirectory,
  type JournalRestore,
  memberInConfig,
  type OfflinePorts,
  rebuildDirectory,
  restoreDirectory,
  restoreToJournal,
} from "./offline/index.ts";
export type { RestoreSettings } from "./offline/raise-revision.ts";
export { restoreKeys } from "./offline/restore-keys.ts";
export { discoverClients } from "./process/discover-clients.ts";

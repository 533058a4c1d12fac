export { ApiServer } from "./compatibility/kubernetes/index.ts";
export { useTestCredentials } from "./features/backup/index.ts";
export { openMinio } from "./features/witness/index.ts";
export {
  Bystander,
  type BystanderReport,
  bin,
  type ClusterMember,
  type ClusterOptions,
  describeBystander,
  EtcdClient,
  enableAuth,
  encodeNodeLease,
  encodePod,
  eventually,
  figuresAvailable,
  freePorts,
  isInstalled,
  journalServerOptions,
  Link,
  loopbackPlace,
  type MemberFault,
  nodeLeaseKey,
  numberOption,
  type Options,
  PostgresProcess,
  ProcessCluster,
  type ProcessFigures,
  Program,
  parseOptions,
  podKey,
  processFigures,
  readTlsFiles,
  runProgram,
  SeededRandom,
  type ServerOptions,
  ServerProcess,
  sendAuthSetup,
  startJournalServer,
  type TlsFiles,
  textOption,
  tlsFilesIn,
  type WriteCounts,
  writeThrough,
} from "./harness/index.ts";
export { makeCa, makeCert } from "./programs/process/index.ts";
export { memberBehind, startProxy } from "./programs/proxy/index.ts";
export { type Arena, openArena } from "./resilience/chaos/index.ts";
export { buildRelease, releasedCommits } from "./upgrade/index.ts";

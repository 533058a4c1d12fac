export { SeededRandom } from "@etcd-ts/raft/testing";
export { createArtifactsFolder } from "./artifacts.ts";
export { Bystander, type BystanderOptions, type BystanderReport, describeBystander } from "./bystander.ts";
export { etcdctl, etcdutl, goEtcdctl, inProcessEtcdctl } from "./command-line.ts";
export { CountedWriters, type WriteCounts } from "./counted-writers.ts";
export { enableAuth, sendAuthSetup } from "./enable-auth.ts";
export { EtcdClient, type Message, type Stream } from "./etcd-client.ts";
export { EtcdProcess, type LogLine } from "./etcd-process.ts";
export { eventually } from "./eventually.ts";
export { freePorts } from "./free-ports.ts";
export { type JournalServerOptions, journalServerOptions, startJournalServer } from "./journal-server.ts";
export { encodeNodeLease, encodePod, nodeLeaseKey, podKey } from "./kubernetes-objects.ts";
export { Link } from "./link.ts";
export { NameServer, type Service } from "./name-server.ts";
export { numberOption, type Options, parseOptions, textOption } from "./options.ts";
export { isOutage } from "./outage.ts";
export {
  PostgresProcess,
  type PostgresSettings,
  postgresDirectory,
  postgresProgram,
  postgresUser,
} from "./postgres-process.ts";
export { printedId } from "./printed-id.ts";
export {
  type ClusterMember,
  type ClusterOptions,
  loopbackPlace,
  type Place,
  ProcessCluster,
  snapshotsSentBy,
} from "./process-cluster.ts";
export { figuresAvailable, type ProcessFigures, processFigures } from "./process-figures.ts";
export {
  bin,
  binFolder,
  type Exit,
  endAll,
  type Finished,
  isInstalled,
  Program,
  type ProgramOptions,
  runProgram,
} from "./program.ts";
export { defineSuite, expectNoComplaints, runSuite } from "./run-suite.ts";
export { type ServerOptions, ServerProcess } from "./server-process.ts";
export { makeSmallDisk, type SmallDisk } from "./small-disk.ts";
export type { Check, CheckContext, OptionValues, Resources, Suite, SuiteContext } from "./suite.ts";
export { readTlsFiles, type TlsFiles, tlsFilesIn } from "./tls-files.ts";
export { kubeApiServer, procFileSystem, skipWithout, type Tool } from "./tools.ts";
export { usedBytesBelow } from "./used-bytes.ts";
export { type MemberFault, writeThrough } from "./write-through.ts";

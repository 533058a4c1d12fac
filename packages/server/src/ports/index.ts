export type { AuditSink } from "./audit-sink.ts";
export type {
  Backend,
  BackendEntry,
  BackendPair,
  BackendView,
  Bucket,
  CommitBarrier,
  InstallHooks,
  Replacements,
  SharedStore,
  SliceRange,
  VisitEntry,
} from "./backend.ts";
export { backendKeyBytesMax, buckets, isCutSlice, StoreCorruptionError } from "./backend.ts";
export type { Clock, Timer } from "./clock.ts";
export type { ClusterDiscovery, DiscoveringMember } from "./cluster-discovery.ts";
export type { Digest, OpenDigest } from "./digest.ts";
export type { DirectoryLock, Disk, DiskDone, DiskErrorCode, DiskFile, DiskStat, OpenMode } from "./disk.ts";
export { DiskError, diskErrorCodes } from "./disk.ts";
export type { DnsResolver, HostDirectory, HostLookup, ServiceRecord } from "./dns.ts";
export { forwardTypes, ignoresRequestIds, isForward } from "./forward-types.ts";
export type { ClientSignal, HttpAnswer, HttpHandler, HttpRequest, HttpResponse, HttpRoute, HttpTls } from "./http.ts";
export type { LogFields, Logger, LogLevel, LogRotation } from "./logger.ts";
export { silentLogger } from "./logger.ts";
export type {
  Counter,
  Gauge,
  Histogram,
  HistogramOptions,
  MetricOptions,
  Metrics,
  MetricsReader,
  ReadableSeries,
} from "./metrics.ts";
export { unreadMetrics } from "./metrics.ts";
export type { ListOptions, ObjectInfo, ObjectStore } from "./object-store.ts";
export { ObjectStoreError } from "./object-store.ts";
export type { PageFile, PageFiles } from "./page-files.ts";
export { type Passwords, PasswordsBusyError } from "./passwords.ts";
export type {
  ArrivedRequest,
  LinkHeaders,
  LinkRequest,
  LinkResponse,
  OpenedStream,
  PeerConnector,
  PeerEndpoint,
  StreamEvents,
  StreamSink,
} from "./peer-link.ts";
export { pooledIdleMs, silenceReason } from "./peer-link.ts";
export type {
  PeerClient,
  PeerGuard,
  PeerIdentity,
  PeerNetwork,
  PeerReceiver,
  PeerRelease,
  PeerRequest,
  PeerResponse,
} from "./peer-network.ts";
export { releaseHeader } from "./peer-network.ts";
export type { AppendCounts, AppendRates, FollowerStats } from "./peer-stats.ts";
export type { HeapTuning, MemoryUse, ProcessMemory } from "./process-memory.ts";
export type { ProfileKind, Profiler } from "./profiler.ts";
export type { Random } from "./random.ts";
export type { LocatedRecord, MaybeThreaded, RemoteKvs } from "./remote-kvs.ts";
export { type NetworkFaults, SimulatedNetwork, type SimulatedNetworkParts } from "./simulated-network.ts";
export { type PairSlice, SlicedPairs, sliced, slicesOf } from "./sliced-pairs.ts";
export { readTextFile, replaceTextFile } from "./text-files.ts";
export {
  type CertificateFacts,
  type PortTls,
  type TlsConfig,
  type TlsFileKind,
  type TlsReport,
  type TlsVersion,
  tlsReportPath,
} from "./tls.ts";
export type { SignedUser, SigningConfig, TokenSigner, VerifiedToken } from "./token-signer.ts";
export type { WebClient, WebRequest, WebResponse } from "./web-client.ts";
export { type Swap, type VersionedObject, type WitnessStore, witnessObjectBytesMax } from "./witness-store.ts";

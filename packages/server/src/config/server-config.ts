/**
 * The typed, immutable configuration of a member, which is the result of reading the flags, the
 * environment and the config file. Times are in milliseconds, and sizes in bytes, unless a field's name says otherwise.
 */

import type { JoinConfig, PeerAuthConfig } from "../features/joining/index.ts";
import type { AutopilotSettings } from "../member/index.ts";
import type { HostDirectory, LogLevel, LogRotation, TlsConfig } from "../ports/index.ts";
import type { MemberUrl } from "../state/membership/index.ts";
import type { AuditConfig } from "./audit-config.ts";
import type { AuthTokenConfig } from "./auth-token.ts";
import type { BackupConfig } from "./backup-config.ts";
import type { Compat } from "./compat.ts";
import type { DiscoveryConfig } from "./discovery-config.ts";
import type { Feature } from "./feature-gates.ts";
import type { InitialRootConfig } from "./initial-root-config.ts";
import type { JournalConfig } from "./journal-config.ts";
import type { MemoryLimit } from "./memory-limit.ts";
import type { ReplicaConfig } from "./replica-config.ts";
import type { TracingConfig } from "./tracing-config.ts";

/** The etcd release that a client listener emulates. */
export type Dialect = Compat;

/** A client URL and the dialect that it serves. */
export interface ClientListenUrl extends MemberUrl {
  readonly dialect: Dialect;
}

/** The auto compaction mode, and how much history it retains. */
export type AutoCompaction =
  | { readonly mode: "off" }
  | { readonly mode: "periodic"; readonly retentionMs: number }
  | { readonly mode: "revision"; readonly retentionRevisions: number };

/** The logging settings: level, format and outputs. */
export interface LogConfig {
  readonly level: LogLevel;
  /** `terminal` accompanies the greeting of `npm start` and of an `etcd` without settings. */
  readonly format: "json" | "console" | "terminal";
  /**
   * The log destinations: `stderr`, `stdout`, `systemd/journal` or file paths. `default` is already resolved to
   * `stderr`.
   */
  readonly outputs: readonly string[];
  /** Rotation of the single log file among the outputs; if absent, the file is never rotated. */
  readonly rotation?: LogRotation;
}

/**
 * The cluster size settings of releases before 2.0: the number of active machines, and the delays with which standbys
 * replace them.
 */
export interface LegacyClusterConfig {
  readonly activeSize: number;
  readonly removeDelayMs: number;
  readonly syncIntervalMs: number;
}

/** The configuration of a server. A field without a comment has the meaning of the flag with the same name. */
export interface ServerConfig {
  readonly compat: Compat;
  /** Whether a release was asked for, so that its ways of ignoring a guard are emulated too. */
  readonly isExact: boolean;
  readonly isDataDirDefault: boolean;
  /** The version reported to clients. */
  readonly reportedVersion: string;
  readonly name: string;
  readonly dataDir: string;
  /** The WAL directory; undefined if it is inside the data directory. */
  readonly walDir: string | undefined;
  readonly snapshotCount: number;
  readonly snapshotCatchupEntries: number;
  /** Whether a follower that lacks more than `snapshotCatchupEntries` may get entries instead of a snapshot. */
  readonly catchesUpFromWal?: boolean;
  readonly maxSnapshots: number;
  readonly maxWals: number;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly initialElectionTickAdvance: boolean;
  readonly preVote: boolean;
  readonly listenPeerUrls: readonly MemberUrl[];
  readonly listenClientUrls: readonly ClientListenUrl[];
  /** Whether to also serve the API of etcd 0.4 on its own loopback ports, if they are free. No flag sets it. */
  readonly opensLegacyPorts?: boolean;
  /** HTTP-only listeners. If there are any, `listenClientUrls` serve only gRPC. */
  readonly listenClientHttpUrls: readonly ClientListenUrl[];
  readonly listenMetricsUrls: readonly MemberUrl[];
  readonly advertisePeerUrls: readonly string[];
  readonly advertiseClientUrls: readonly string[];
  /** The unparsed value of `--initial-cluster`, which is validated and used only on a member's first start. */
  readonly initialCluster: string;
  /** How the initial members are discovered. If undefined, `initialCluster` lists them. */
  readonly discovery: DiscoveryConfig | undefined;
  /** The peers to join; undefined without `--join`. */
  readonly join: JoinConfig | undefined;
  readonly peerAuth: PeerAuthConfig;
  readonly initialClusterState: "new" | "existing";
  readonly initialClusterToken: string;
  readonly forceNewCluster: boolean;
  /** Whether to discard the contents of the data directory; only for releases before 2.0. */
  readonly forgetsData: boolean;
  /** The initial cluster configuration, for releases before 2.0. */
  readonly legacyCluster: LegacyClusterConfig;
  readonly strictReconfigCheck: boolean;
  readonly leaderPriority: number;
  readonly autopilot: AutopilotSettings;
  readonly maxLearners: number;
  /** The backend quota in bytes; undefined if there is none. */
  readonly quotaBackendBytes: number | undefined;
  readonly autoDefrag: boolean;
  readonly autoDisarmNospace: boolean;
  readonly earlyCompaction: boolean;
  readonly memoryLimit: MemoryLimit;
  readonly ioThreads: number | "auto";
  readonly maxTxnOps: number;
  readonly maxRequestBytes: number;
  readonly maxConcurrentStreams: number;
  readonly keepAlive: { readonly minTimeMs: number; readonly intervalMs: number; readonly timeoutMs: number };
  readonly enableGrpcGateway: boolean;
  readonly enableV2: boolean;
  /** Whether to serve the `/mod` modules of etcd 0.3 on every client listener. */
  readonly modules: boolean;
  /** DNS servers as `IP` or `IP:port`. If empty, the system's are used. */
  readonly nameServers: readonly string[];
  /** The source address of connections to peers. If undefined, the operating system chooses. */
  readonly localPeerAddress: string | undefined;
  /** A source of the peers' addresses that takes precedence over DNS. Only `etcd statefulset` has one. */
  readonly peerDirectory?: HostDirectory;
  /** The arguments of `etcdutl snapshot restore` from which a new cluster starts. Only `etcd statefulset` has them. */
  readonly restoreArgs?: readonly string[] | undefined;
  /** The Kubernetes namespace of the pod. Only `etcd statefulset` has one. */
  readonly podNamespace?: string;
  readonly autoCompaction: AutoCompaction;
  /** Whether to compare this member's data with the others' before it serves. */
  readonly initialCorruptCheck: boolean;
  /** Interval between checks of a downgrade in progress. */
  readonly downgradeCheckMs: number;
  /** Interval between full corruption checks; 0 disables them. */
  readonly corruptCheckMs: number;
  /** Interval between comparisons of compaction hashes; 0 disables them. */
  readonly compactHashCheckMs: number;
  readonly compactionBatchLimit: number;
  readonly compactionSleepMs: number;
  readonly clientTls: TlsConfig;
  readonly peerTls: TlsConfig & { readonly skipClientSanVerification: boolean };
  /**
   * Origins whose pages may use the API. `["*"]` allows all, and an empty list allows only this server's own and local
   * pages.
   */
  readonly cors: readonly string[];
  /**
   * Allowed `Host` headers. `["*"]` allows all; an empty list rejects only names that could be used for DNS rebinding.
   */
  readonly hostWhitelist: readonly string[];
  readonly authToken: AuthTokenConfig;
  readonly authTokenTtlSeconds: number;
  readonly bcryptCost: number;
  /** Whether v3 authentication protects only the v3 API, which leaves v2 and the other HTTP APIs open. */
  readonly unsafeAuthV3Only: boolean;
  readonly log: LogConfig;
  readonly metrics: "basic" | "extensive";
  readonly features: readonly Feature[];
  /** The tracing settings; undefined if tracing is off. */
  readonly tracing: TracingConfig | undefined;
  /** The archive to follow; undefined without `--replica-of`. */
  readonly replica: ReplicaConfig | undefined;
  /** The URL of the witness to set up, if the cluster has never had a witness. */
  readonly witnessUrl: string | undefined;
  /** Whether a SPIFFE ID in a client certificate is the user name, in place of the common name. */
  readonly clientCertSpiffe: boolean;
  /** The root user of a new cluster; undefined if it starts without authentication. */
  readonly initialRoot: InitialRootConfig | undefined;
  /** The audit log settings; undefined if there is no audit log. */
  readonly audit: AuditConfig | undefined;
  /** The settings of the PostgreSQL journal; undefined if the member uses Raft. */
  readonly journal: JournalConfig | undefined;
  /** The settings of continuous backup; undefined without `--backup-url`. */
  readonly backup: BackupConfig | undefined;
  /** Whether to serve CPU and heap profiles at `/debug/pprof/`. */
  readonly enablePprof: boolean;
  /** Whether to serve the dashboard on every client listener. */
  readonly enableDashboard: boolean;
  /** Whether to reject changes requested through the dashboard. */
  readonly dashboardReadOnly: boolean;
  /** The name of the cluster in the dashboard; empty if it has none. */
  readonly dashboardTitle: string;
  readonly warningApplyMs: number;
  readonly warningUnaryRequestMs: number;
  readonly watchProgressNotifyIntervalMs: number;
  readonly unsafeNoFsync: boolean;
}

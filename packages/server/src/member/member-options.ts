/**
 * The I/O interfaces (ports) and settings of a member. Both are injected, so the same code runs as a standalone server,
 * embedded in another process, or on fakes in a simulation.
 */

import type {
  Backend,
  Clock,
  ClusterDiscovery,
  Disk,
  DnsResolver,
  Logger,
  Metrics,
  Passwords,
  PeerClient,
  PeerIdentity,
  PeerNetwork,
  ProcessMemory,
  Random,
} from "../ports/index.ts";
import type { Extension } from "../state/apply/index.ts";
import type { Generation, OldWitnessChange } from "../state/membership/index.ts";
import type { WalTuning } from "../storage/wal/index.ts";
import type { AutoCompactionPolicy } from "./leader/auto-compactor.ts";
import type { RequestIdLimits } from "./request-ids/request-id-history.ts";

/** The I/O interfaces of a member: clock, randomness, disk, network, logging and metrics. */
export interface MemberPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly disk: Disk;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Opens the backend at a path; called once. */
  openBackend(path: string): Backend;
  /** Creates the peer transport. Called once, when this member's identity is known. */
  openNetwork(self: PeerIdentity): PeerNetwork;
  /** Sends requests to peers before the peer transport exists. */
  readonly peerClient: PeerClient;
  /** Discovers the initial members when `initialCluster` does not list them. */
  readonly discovery?: ClusterDiscovery | undefined;
  /** Hashes passwords when applying entries from members that propose them in plain text. */
  readonly passwords?: Pick<Passwords, "hash"> | undefined;
  /** Resolves host names when comparing peer URLs. If absent, URLs are compared literally. */
  readonly dns?: DnsResolver | undefined;
  /** The memory of the process and its limit. If absent, there is no limit. */
  readonly memory?: ProcessMemory | undefined;
}

/** The ports that a member needs with both Raft and a PostgreSQL journal, and the extensions of its state. */
export interface LocalPorts extends Omit<MemberPorts, "openNetwork" | "peerClient" | "discovery" | "dns"> {
  readonly extensions: readonly Extension[];
}

/**
 * The cluster-wide settings of the leader's automatic actions. They are replicated, so a member's flags only propose
 * values.
 */
export interface AutopilotSettings {
  /** Time for which a member must be unreachable before it is removed automatically; 0 disables the removal. */
  readonly deadMemberMs: number;
  /** Minimum number of voters that must remain after a dead voter is removed. */
  readonly minVoters: number;
  /** Maximum number of voters up to which learners are promoted. If absent, there is no limit. */
  readonly targetVoters?: number;
  /**
   * Time for which the leader's disk must be much slower than a follower's before leadership is transferred; 0 disables
   * the transfer.
   */
  readonly slowDiskMs: number;
}

/** The generation that `--force-new-cluster` begins. */
export interface RecoveryTerms extends Pick<Generation, "id" | "loss"> {
  /** Whether to record the member's advertised peer URLs, which etcd leaves to `etcdctl member update`. */
  readonly hasNewAddress?: boolean;
  /** The change of the old witnesses that takes effect with the generation. */
  readonly oldWitness?: OldWitnessChange | undefined;
  /** The witness that the recovery has fenced, if the cluster is to set a new one at its URL. */
  readonly renewedWitness?: { readonly id: bigint; readonly url: string } | undefined;
}

/**
 * The terms on which a member goes on after its data was reverted, so that it may have lost votes and entries (ADR
 * 0036).
 */
export interface Resumption {
  /** The lowest term in which the member takes part. It is above every term that a voter knew. */
  readonly term: number;
  /** The end of the longest log that a peer had. The member helps to elect no candidate that is behind it. */
  readonly end: { readonly index: number; readonly term: number };
}

/** The terms on which the checks before a start let the member run. */
export interface StartTerms {
  /** The terms on which `forceNewCluster` takes effect. */
  readonly recovery?: RecoveryTerms | undefined;
  /** The last resumption, of this start or an earlier one. */
  readonly resumption?: Resumption | undefined;
  /** Whether the `resumption` is of this start, which makes it safe to start in spite of a `ShortWalError`. */
  readonly isResumed?: boolean;
  /** Whether an operator has just chosen this member's history, so that it replaces any other in the backup. */
  readonly isChosen?: boolean;
  /** Whether `etcdutl recover` has requested the `recovery`, which is such a choice too. */
  readonly isRequested?: boolean;
}

/** The settings of a member. Names and defaults follow etcd's flags. */
export interface MemberOptions {
  readonly name: string;
  readonly dataDir: string;
  /** The WAL directory. If undefined, `member/wal` in the data directory is used. */
  readonly walDir: string | undefined;
  /** The value of `--initial-cluster`; used only on a member's first start. */
  readonly initialCluster: string;
  readonly initialClusterState: "new" | "existing";
  readonly initialClusterToken: string;
  readonly advertisePeerUrls: readonly string[];
  readonly advertiseClientUrls: readonly string[];
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly preVote: boolean;
  /**
   * Whether a member that has connected to its peers may campaign before the first election timeout. Default: false.
   */
  readonly initialElectionTickAdvance?: boolean;
  /** Whether to remove all other members at startup: see force-new-cluster.ts. */
  readonly forceNewCluster?: boolean;
  /** Whether `--compat` asks for the behavior of an etcd release, also where the default is safer. */
  readonly isExact?: boolean;
  /** The result of the checks before the start. Absent for an ordinary start. */
  readonly terms?: StartTerms | undefined;
  readonly strictReconfigCheck: boolean;
  /**
   * This member's priority for leadership. The healthy voter with the highest priority leads; a voter with priority 0
   * leads only if no other voter can. Default: 1.
   */
  readonly leaderPriority?: number;
  /** Whether the leader should promote this member, while it is a learner. */
  readonly wantsPromotion?: boolean;
  /**
   * The cluster's initial number of voters, if known. While there are fewer, a learner is promoted without replacing a
   * voter.
   */
  readonly expectedVoters?: number | undefined;
  readonly autopilot?: AutopilotSettings;
  readonly snapshotCount: number;
  readonly snapshotCatchupEntries: number;
  /** Whether a follower that lacks more than `snapshotCatchupEntries` may get entries instead of a snapshot. */
  readonly catchesUpFromWal?: boolean;
  /** Number of snapshot files to retain; 0 means unlimited. */
  readonly maxSnapshots: number;
  /** Minimum number of WAL segments to retain; 0 means unlimited. */
  readonly maxWals: number;
  /** Maximum size of the backend in bytes; undefined means no quota. */
  readonly quotaBackendBytes: number | undefined;
  readonly maxRequestBytes: number;
  readonly maxTxnOps: number;
  readonly maxLearners: number;
  readonly watchProgressNotifyIntervalMs: number;
  readonly compactionBatchLimit: number;
  /** Maximum number of keys that applying an entry reads or deletes before it yields. Only tests set it. */
  readonly applySliceKeys?: number;
  /** Time between the checkpoints of a lease. Default: 5 minutes. Only tests set it. */
  readonly leaseCheckpointMs?: number;
  readonly compactionSleepMs: number;
  readonly autoCompaction: AutoCompactionPolicy;
  /** Whether the member defragments its store when that is worthwhile. */
  readonly autoDefrag?: boolean;
  /** Whether the leader clears the NOSPACE alarm once every member is below its quota. */
  readonly autoDisarmNospace?: boolean;
  /** Whether the member compacts the oldest history before it reaches its quota or its memory threshold. */
  readonly earlyCompaction?: boolean;
  /** Whether a restarted member compares its hash with its peers' before it serves clients. */
  readonly initialCorruptCheck?: boolean;
  /** Interval between checks of an in-progress downgrade. Default: 5 s. */
  readonly downgradeCheckMs?: number;
  /** Interval between the leader's full corruption checks. Absent or 0 disables them. */
  readonly corruptCheckMs?: number;
  /** Interval between comparisons of compaction hashes. Absent or 0 disables them. */
  readonly compactHashCheckMs?: number;
  /** TTL in seconds of a simple auth token, counted from its last use. Absent or 0 means 300. */
  readonly authTokenTtlSeconds?: number;
  /** Threshold above which applying an entry is logged as slow. */
  readonly warningApplyMs: number;
  /** Overrides for WAL settings. Simulations use small segments and fsyncs that take simulated time. */
  readonly walTuning?: WalTuning;
  /** Overrides for the limits of replication. Simulations use small ones, so that appends are split and paused. */
  readonly raftTuning?: { readonly messageBytesMax: number; readonly inflightMessagesMax: number };
  /** Overrides for the memory of request IDs. Simulations use small bounds, so that IDs and results are evicted. */
  readonly requestIdLimits?: RequestIdLimits;
  /** Whether to bootstrap as releases before 2.0 did, without storing the members in the v2 tree. */
  readonly bootstrapsLegacy?: boolean;
  /** Whether requests that time out without a leader fail with gRPC code Unknown, as in etcd 3.4. */
  readonly unknownDeadlines?: boolean;
  /** Whether the last voter may be removed, as in etcd 2.3. */
  readonly allowsNoVoter?: boolean;
  /** The version that this member reports, such as `3.7.1`. */
  readonly version: string;
  /** The etcd-ts version of this program, if it is known. */
  readonly ownVersion?: string | undefined;
}

/** Returns the election timeout in Raft ticks. One tick is one heartbeat interval. */
export function electionTicks(options: Pick<MemberOptions, "electionMs" | "heartbeatMs">): number {
  return Math.floor(options.electionMs / options.heartbeatMs);
}

/** Returns the server-side request timeout: 5 seconds plus two election timeouts. */
export function requestTimeoutMs({ electionMs }: Pick<MemberOptions, "electionMs">): number {
  return 5_000 + 2 * electionMs;
}

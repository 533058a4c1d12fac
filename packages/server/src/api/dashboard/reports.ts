/**
 * The JSON responses of a member to the dashboard. IDs are hexadecimal, as `etcdctl` prints them; keys are base64;
 * times are Unix milliseconds on the member's clock. `null` means unknown, as for a member that does not respond or
 * runs Go etcd.
 */

/** The response of `api/cluster`: the cluster as the responding member sees it now. */
export interface ClusterReport {
  readonly now: number;
  /** The ID of the member that produced this response. */
  readonly self: string;
  readonly clusterId: string;
  /** The value of this member's `--dashboard-title`. Absent if it is not set. */
  readonly title?: string | undefined;
  /** The cluster version; `null` until the members have agreed on one. */
  readonly clusterVersion: string | null;
  readonly term: number;
  /** The ID of the leader; `null` if there is none. */
  readonly leader: string | null;
  /** The store size at which writes are rejected; `null` if there is no quota. */
  readonly quotaBytes: number | null;
  /** Whether this member rejects writes from the dashboard. */
  readonly isReadOnly: boolean;
  /** The revision of the auth store, which changes with every user, role and permission. */
  readonly authRevision: number;
  /** Security warnings: APIs that are open without a login although authentication is enabled. */
  readonly warnings?: readonly string[];
  /**
   * The prefix quota that is closest to its limit, among those whose keys the caller may read. Absent if there is none.
   */
  readonly fullestQuota?: QuotaReport | undefined;
  /** The response of the Replica.Status RPC. */
  readonly replica?: {
    readonly state: string;
    readonly timeline: string;
    readonly revision: number;
    readonly lastChangeMs: number;
    readonly lagMs: number;
    readonly problem: string;
  };
  /** All members, sorted by name and then by ID. */
  readonly members: readonly MemberSummary[];
  readonly alarms: readonly AlarmReport[];
  /** The last 200 cluster events since this member started, newest first. */
  readonly events: readonly ClusterEvent[];
}

/** The usage of a prefix quota, in bytes or in keys, whichever is closer to its limit. */
export interface QuotaReport {
  readonly prefix: string;
  readonly unit: "bytes" | "keys";
  readonly used: number;
  readonly limit: number;
}

/** One member of the cluster. */
export interface MemberSummary {
  readonly id: string;
  /** The member's name; empty if it was added and has not started yet. */
  readonly name: string;
  readonly version: string | null;
  /** The etcd-ts version; absent for Go members and unreachable members. */
  readonly ownVersion?: string | undefined;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly role: "leader" | "follower" | "learner";
  readonly isReachable: boolean;
  /** When `isReachable` last changed; never earlier than the start of the responding member. */
  readonly since: number;
  /** Index of the last entry that this member knows to be committed. */
  readonly raftIndex: number | null;
  readonly appliedIndex: number | null;
  /** Number of committed entries that this member has not applied yet; 0 for the leader. */
  readonly lag: number | null;
  readonly dbBytes: number | null;
  readonly dbInUseBytes: number | null;
  readonly revision: number | null;
  /** Round-trip time from the responding member to this one; 0 for itself. */
  readonly latencyMs: number | null;
  /** Round-trip times from this member to each other member, by ID. */
  readonly latenciesMs: Readonly<Record<string, number>>;
  /** The names of the alarms raised for this member, such as NOSPACE or CORRUPT. */
  readonly alarms: readonly string[];
  /** Descriptions of the member's problems, other than alarms. */
  readonly errors: readonly string[];
  /** The member's view of the witness; absent if the member does not report it. */
  readonly witness?: WitnessHealth | undefined;
  /** The member's disk and memory usage; absent if the member does not report it. */
  readonly resources?: MemberResources | undefined;
}

/** A member's view of the cluster's witness. Only root may see its URL and errors. */
export interface WitnessHealth {
  /**
   * Whether a group of half of the voters is relying on the witness's vote to form a quorum. A member that follows a
   * leader reports false.
   */
  readonly isDegraded: boolean;
}

/** A member's disk space and memory. */
export interface MemberResources {
  /** The bytes that count against the storage quota. */
  readonly quotaUsedBytes: number;
  readonly isNearQuota: boolean;
  readonly isDefragmenting: boolean;
  /** The reason why an automatic defragmentation that is due does not run. */
  readonly defragObstacle: string | null;
  readonly memoryLimitBytes: number | null;
  /** The member's memory usage, which is measured only if there is a memory limit. */
  readonly memoryUsedBytes: number;
  /** The level of memory pressure: 0 for none, 1 for high, 2 for critical. */
  readonly memoryPressure: number;
}

/** An alarm that is raised for a member. */
export interface AlarmReport {
  readonly memberId: string;
  readonly kind: string;
}

/** A cluster change that the responding member observed. */
export interface ClusterEvent {
  readonly at: number;
  /** A short sentence that describes the event. */
  readonly text: string;
  /** Whether the event needs an operator's attention. */
  readonly isBad: boolean;
}

/** The names of the time series in `api/history`, in the order in which a sample stores their values. */
export const figureNames = [
  // Rates per second, by kind. Writes are counted on the member that received them, and watch events on the member that
  // sends them.
  ...["put", "range", "txn", "delete", "watchEvents", "lease", "v2Get", "v2Set", "refused"],
  // Median and 99th percentile latency in milliseconds: first of all reads and all writes, then of each kind of
  // request.
  ...["readP50", "readP99", "writeP50", "writeP99"],
  // WAL fsync latency in milliseconds.
  ...["syncP50", "syncP99"],
  // Values at the end of the sampling interval.
  ...["dbBytes", "dbInUseBytes", "watchers", "leases", "clients", "heapBytes", "rssBytes"],
  // Peer traffic in bytes per second.
  ...["peerSentBytes", "peerReceivedBytes"],
  // CPU use as a share of one core.
  "cpu",
  // Proposals in flight, failed proposals per second, and leader changes since the member started.
  ...["proposalsPending", "proposalsFailed", "leaderChanges"],
  // Backend commit latency in milliseconds.
  ...["commitP50", "commitP99"],
] as const;

/** The name of one time series in a `HistoryReport`. */
export type FigureName = (typeof figureNames)[number];

/** The response of `api/history`: the time series of one member, with one value per sampling interval. */
export interface HistoryReport {
  /** The time at which the first sampling interval begins. */
  readonly startMs: number;
  readonly stepMs: number;
  /**
   * Map from each metric's name to its values. All series have the same length. A value is `null` if there was nothing
   * to measure, as in a second without requests.
   */
  readonly series: Readonly<Record<FigureName, readonly (number | null)[]>>;
}

/** One of the slowest requests of the last 15 minutes, in `api/slow`. */
export interface SlowRequest {
  /** The method name as in etcd: `Range`, `Put`, `Txn`, `MemberAdd`, …. Only unary v3 calls are recorded. */
  readonly kind: string;
  /** The request's first key; `null` if it has none, it is too long, or the caller may not read it. */
  readonly key: string | null;
  /** The range end, as in requests; `null` for a single key. */
  readonly rangeEnd: string | null;
  readonly ms: number;
  /** The time at which the request ended. */
  readonly at: number;
  /** The size of the request; reported as 0 if the request carries a password. */
  readonly requestBytes: number;
  readonly answerBytes: number;
  /** Address of the client, and the common name of its certificate if it presented one. */
  readonly from: string;
  /** The authenticated user, or an empty string. */
  readonly user: string;
}

/** Watchers of one key or range, in `api/watchers`. */
export interface WatchedReport {
  readonly key: string;
  /** The range end, as in requests: one zero byte for all keys from `key` on, and `null` for a single key. */
  readonly rangeEnd: string | null;
  readonly count: number;
}

/** The key of a client that holds a lock or leads an election, or that waits to do so. */
export interface LockKey {
  readonly key: string;
  readonly lease: string;
  /** The revision at which the key was created. The key with the lowest one holds the lock. */
  readonly createRevision: number;
  /**
   * A prefix of the key's value; in an election, this is the value that the candidate proclaims. `null` if the key no
   * longer exists.
   */
  readonly value: string | null;
  /** True for a key that blocks the lock although it is not a lock key, such as data stored below the lock's name. */
  readonly isForeign?: true;
}

/** A lock or an election, in `api/locks`. */
export interface LockReport {
  readonly name: string;
  readonly holder: LockKey;
  /** The waiters, in the order in which they will acquire the lock. */
  readonly waiting: readonly LockKey[];
}

/** A change of one key. */
export interface ChangeReport {
  readonly kind: "put" | "delete";
  readonly key: string;
  readonly revision: number;
  /** Whether the key did not exist before. */
  readonly isNew: boolean;
  /** A prefix of the new value or, for a deletion, of the deleted value. `null` if the value is no longer available. */
  readonly value: string | null;
}

/**
 * One message of the `api/changes` stream: the changes since the previous message. The first message is empty and
 * signals that the stream is open.
 */
export interface ChangesReport {
  /**
   * The revision up to which all changes were sent or omitted. A client that reconnects resumes after this revision.
   */
  readonly revision: number;
  readonly changes: readonly ChangeReport[];
  /** Whether some changes were omitted, because there were too many or they were compacted. */
  readonly isCut: boolean;
}

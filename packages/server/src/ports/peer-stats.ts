/** Peer traffic statistics, collected by the transport and served under `/v2/stats`. */

/** Number of Raft append messages that the member has sent and received since it started. */
export interface AppendCounts {
  readonly sendAppendRequestCount: number;
  readonly recvAppendRequestCount: number;
}

/** Recent rates of sent and received Raft appends, in messages per second and bytes per second. */
export interface AppendRates {
  readonly sendPackageRate: number;
  readonly sendBandwidthRate: number;
  readonly recvPackageRate: number;
  readonly recvBandwidthRate: number;
}

/** The counts and latency of a leader's appends to one follower. */
export interface FollowerStats {
  readonly id: bigint;
  readonly failCount: number;
  readonly successCount: number;
  readonly latencyMs: {
    readonly current: number;
    readonly average: number;
    readonly standardDeviation: number;
    readonly minimum: number;
    readonly maximum: number;
  };
}

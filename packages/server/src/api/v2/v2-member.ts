/**
 * The member's interface for the HTTP APIs before v3. Reads and watches use the local tree, and every change goes
 * through the log. A request that the member cannot serve now fails with an `EtcdError`, whose text clients see.
 */

import type { Request } from "@etcd-ts/proto";
import type { Overload } from "../../features/limits/index.ts";
import type { IsAwaited } from "../../member/index.ts";
import type { AppendCounts, AppendRates, FollowerStats } from "../../ports/index.ts";
import type {
  NodeView,
  ReadOptions,
  V2Failure,
  V2Result,
  V2Stats,
  V2Watcher,
  WatchOptions,
} from "../../state/v2/index.ts";

/** A member of the cluster. */
export interface ClusterMember {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

/** The statistics of `/v2/stats/self`. The send and receive rates are optional. */
export interface SelfStats extends AppendCounts, Partial<AppendRates> {
  readonly isLeader: boolean;
  readonly startTimeMs: number;
  /** The time at which this member first saw the current leader; undefined without a leader. */
  readonly leaderStartTimeMs: number | undefined;
}

/** The outcome of a membership change. */
export type MembershipOutcome = "done" | "idExists" | "peerUrlExists" | "notFound" | "removed";

/** The operations of a member that the v2 and 0.x HTTP APIs use. */
export interface V2Member {
  readonly id: bigint;
  readonly clusterId: bigint;
  /** Returns the current v2 index, which counts the changes to the v2 tree. */
  index(): number;
  raftIndex(): number;
  raftTerm(): number;
  /** Returns the wall-clock time in milliseconds since the Unix epoch. */
  nowMs(): number;
  /**
   * Proposes a request; resolves with the result of applying it. `isAwaited` returns false once the client has left.
   */
  propose(request: Request, isAwaited?: IsAwaited): Promise<V2Result>;
  read(options: ReadOptions): V2Result;
  /** The scheduler and memory guard for large directory listings. If absent, such listings are served immediately. */
  readonly listings?: Overload & { isLarge(options: Pick<ReadOptions, "path" | "recursive">): boolean };
  /** Returns a node of the local tree with its content, without counting as a read. */
  peek(path: string): NodeView | undefined;
  watch(options: WatchOptions): V2Watcher | V2Failure;
  /** All members, in the order of their ids. */
  members(): readonly ClusterMember[];
  /** Returns the id of the leader; undefined during an election. */
  leaderId(): bigint | undefined;
  /** Adds a voting member. Resolves with the new member, or with the reason why it was not added. */
  addMember(peerUrls: readonly string[]): Promise<ClusterMember | Exclude<MembershipOutcome, "done">>;
  removeMember(id: bigint): Promise<MembershipOutcome>;
  updateMember(id: bigint, peerUrls: readonly string[]): Promise<MembershipOutcome>;
  storeStats(): V2Stats;
  /** Streams all keys in the snapshot format of etcd 0.4's store. */
  keysSnapshot(): AsyncIterable<Uint8Array>;
  selfStats(): SelfStats;
  /** Returns the statistics of each follower, or undefined if this member is not the leader. */
  followerStats(): readonly FollowerStats[] | undefined;
}

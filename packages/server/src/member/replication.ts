/**
 * The parts of a member that depend on where its log is kept. `createMember` builds everything else, and takes these
 * from a `CreateReplication`: `raft/raft-replication.ts` is the default.
 *
 * Creation has two steps, because the request path needs the log, and the cluster operations need the request path.
 */

import type { BasicStatus } from "@etcd-ts/raft";
import type { PeerRequest, PeerResponse } from "../ports/index.ts";
import type { TokenDigests } from "../state/auth/index.ts";
import type { Downgrades } from "./cluster/downgrades.ts";
import type { Isolation } from "./cluster/isolation.ts";
import type { LeaseCalls } from "./cluster/lease-calls.ts";
import type { PeerConnection } from "./cluster/member-cluster.ts";
import type { MembershipChanges } from "./cluster/membership-changes.ts";
import type { LeaderHistory } from "./election/leader-history.ts";
import type { Leadership } from "./election/leadership.ts";
import type { PeerHashes } from "./integrity/peer-hashes.ts";
import type { LocalState, MemberStart } from "./local-state.ts";
import type { MemberCore } from "./member-core.ts";
import type { WitnessLink } from "./raft/witness-link.ts";
import type { LogConsumer, OpenedLog } from "./replicated-log.ts";

/** Carries requests between members that have no peer ports. */
export interface PeerRelay {
  /** Resolves with a member's response, whatever its status. The timeout restarts while `isAwaited` returns true. */
  request(to: bigint, request: PeerRequest, isAwaited?: () => boolean): Promise<PeerResponse>;
  /**
   * Adds a handler for requests that the member does not handle itself. The handler returns undefined for unknown
   * requests.
   */
  serve(handler: (request: PeerRequest) => PeerResponse | Promise<PeerResponse> | undefined): void;
}

/**
 * The operations that involve other members, as the APIs use them. An operation that the log does not support resolves
 * with an error.
 */
export interface ClusterOperations {
  readonly changes: Pick<MembershipChanges, "add" | "addLearner" | "remove" | "update" | "promote">;
  readonly leases: Pick<LeaseCalls, "renew" | "timeToLive">;
  readonly downgrades: Pick<Downgrades, "validate" | "enable" | "cancel">;
  readonly leadership: Pick<Leadership, "moveTo" | "transferToSuccessor">;
  readonly leaders: LeaderHistory;
  readonly isolation: Pick<Isolation, "isActive" | "begin" | "end" | "onEnd"> &
    Partial<Pick<Isolation, "hasAuthChange">>;
  /** Controls the witness of a Raft cluster; absent on a journal. */
  readonly witness?: WitnessLink;
  /** The relay for requests between members. Absent if members reach each other at their peer URLs. */
  readonly relay?: PeerRelay;
  /**
   * Sets the handler that is offered peer requests first, except those for a snapshot. It returns undefined for one it
   * does not serve.
   */
  serve(handler: (request: PeerRequest) => Promise<PeerResponse> | undefined): void;
  /**
   * Returns the median latency of this member's last WAL fsyncs, if there are enough samples. Absent if the member has
   * no WAL.
   */
  fsyncMs?(): number | undefined;
  /** Returns why a follower does not catch up, if this member leads and knows a reason. Absent without Raft. */
  catchUpObstacle?(id: bigint): string | undefined;
  /** Returns whether a WAL write is in progress. Absent if this member has no WAL. */
  isWritingLog?(): boolean;
  /** Called when this member becomes the leader. */
  lead(): void;
  /** Returns the locally known state of another member, without sending a request. */
  connectionOf(id: bigint): PeerConnection;
  /**
   * Returns the last log index that each member is known to have. The map may be empty unless this member is the
   * leader.
   */
  heldIndexes(): ReadonlyMap<bigint, number>;
  /** Returns whether any member is known to run a Go etcd older than `release`. */
  hasEtcdBefore(release: string): boolean;
  /**
   * Computes the digests that replace auth tokens in log entries. Present if the log is stored outside the members, and
   * so must not contain usable tokens.
   */
  readonly tokenDigests?: TokenDigests;
}

/**
 * The running replication of one member. `Lifecycle` calls the methods from `start` on in the order in which they are
 * listed.
 */
export interface Replication {
  readonly cluster: ClusterOperations;
  readonly peerHashes: PeerHashes;
  readonly installSnapshot: LogConsumer["installSnapshot"];
  /** Absent if the log is not on this member's disk, or must be kept whole. */
  readonly spareLog?: SpareLog | undefined;
  /** Returns the leader, the term and the log indexes, in the form of the Status RPC. */
  status(): BasicStatus;
  /** Starts delivering entries and looking for a leader. */
  start(): void;
  /** Announces this member's client URLs. Resolves once the member has caught up and can serve. */
  publish(clientUrls: readonly string[]): Promise<void>;
  /** Advances timers. Called once per heartbeat interval. */
  tick(): void;
  /** Stops background work and the log, and closes the connections. No entry is delivered after it resolves. */
  stop(): Promise<void>;
  /** Closes the log's files, after the last backend commit. */
  close(): Promise<void>;
}

/** The part of a log on the member's disk that a restart does not need. Both methods reject if the disk fails. */
export interface SpareLog {
  bytes(): Promise<number>;
  remove(): Promise<void>;
}

/** Opens a member's log. `connect` is called once the request path exists, and creates the rest of the replication. */
export type CreateReplication = (
  local: LocalState,
  start: MemberStart,
) => OpenedLog & { connect(core: MemberCore): Replication };

/** The operations that exist only under Raft: membership changes, elections, peer traffic and status. */
import type {
  BasicStatus,
  BootstrapPeer,
  ConfChange,
  ConfChangeV2,
  ConfState,
  Message,
  ProposeResult,
  Status,
  WitnessRequest,
  WitnessRole,
} from "@etcd-ts/raft";

/**
 * The Raft-specific complement of `ReplicatedLog`. Once the log has stopped, proposals, elections and peer traffic are
 * ignored.
 */
export interface RaftControl {
  /**
   * Applies the committed entries of the stored log. `peers` bootstraps a new cluster, and must be empty unless the log
   * is empty.
   */
  start(peers: readonly BootstrapPeer[]): void;
  /** Proposes a membership change. While another is unapplied, the leader commits an empty entry in its place. */
  proposeConfChange(change: ConfChange): ProposeResult;
  /**
   * Puts a committed membership change into effect, and returns the new membership. Call it only from
   * `LogConsumer.apply`.
   */
  applyConfChange(change: ConfChangeV2): ConfState;
  /** Starts an election now, if this member is a voter. */
  campaign(): void;
  /** Advances the Raft clock by one extra tick, to shorten the wait for an election. */
  advanceTick(): void;
  /** Makes a follower forget its leader, so that it can vote for another member immediately. */
  forgetLeader(): void;
  /** Asks the leader to transfer leadership to a voter. */
  transferLeader(target: bigint): void;
  /** Queues messages from peers, which are processed at the end of this event-loop turn. */
  step(messages: readonly Message[]): void;
  /** Reports that messages to a peer are being lost. */
  reportUnreachable(id: bigint): void;
  /** Reports the outcome of a snapshot transfer. The peer receives no entries until this is called. */
  reportSnapshot(id: bigint, ok: boolean): void;
  /**
   * Makes the witness count in quorums, under the given epoch. Epoch 0 means that it does not count: see
   * `RawNode.setWitness`.
   */
  setWitness(epoch: number): void;
  /** Sets the listener for requests to the witness. The listener must call `reportWitness` for each request. */
  onWitnessRequest(listener: (request: WitnessRequest) => void): void;
  /**
   * Passes the result of a witness request to the Raft core: the stored payload, or undefined if the request failed.
   */
  reportWitness(request: WitnessRequest, payload: Uint8Array | undefined): void;
  /** Notifies the leader of a follower's shutdown: see `RawNode.announceDeparture`. */
  announceDeparture(id: bigint): boolean;
  /** This member's role toward the witness; `none` unless the member is the leader. */
  readonly witnessRole: WitnessRole;
  /** Returns the full Raft status, with the membership and each follower's progress. */
  status(): Status;
  /** Returns the part of the Raft status that is cheap to compute. */
  basicStatus(): BasicStatus;
}

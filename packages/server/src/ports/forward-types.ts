/**
 * The peer messages of numbered forwards (ADR 0035): proposals that a follower forwards to the leader with a sequence
 * number. They are `raftpb.Message`s with types that Raft does not define, so Go etcd and earlier releases ignore them.
 * A forward can therefore only be appended by a leader that checks its term and sequence number.
 *
 * | field        | meaning                                                                           |
 * | ------------ | --------------------------------------------------------------------------------- |
 * | `term`       | always 0, so that no receiver changes its term                                    |
 * | `logTerm`    | the only term in which the forward may be appended                                |
 * | `vote`       | the session: a random ID of the forwarding process                                |
 * | `index`      | the forward's sequence number in its session                                      |
 * | `rejectHint` | the lowest sequence number that the session still waits for                       |
 * | `commit`     | the sender's commit index when it first sent the forward                          |
 * | `entries`    | the proposals; in `query` and `missing`, one sequence number per entry's `index`  |
 */
import type { MessageType } from "@etcd-ts/raft";
import type { PeerRelease } from "./peer-network.ts";

/** The message types with which a follower forwards numbered proposals to the leader. */
export const forwardTypes = {
  /** Carries proposals from a follower to the leader. */
  forward: 100 as MessageType,
  /** Asks the leader which of the listed forwards it has not appended to its log. */
  query: 101 as MessageType,
  /**
   * The response to a `query`: the forwards that the leader has not appended. Not sent if it has appended all of them.
   */
  missing: 102 as MessageType,
  /**
   * A `forward` in which proposals carry the request IDs of clients. Only a leader that checks those IDs knows this
   * type (ADR 0037).
   */
  forwardWithIds: 103 as MessageType,
} as const;

/** Returns whether a message of this type carries numbered proposals. */
export function isForward(type: MessageType): boolean {
  return type === forwardTypes.forward || type === forwardTypes.forwardWithIds;
}

/** Returns whether a peer is known to run a release that does not check request IDs. */
export function ignoresRequestIds(release: PeerRelease | undefined): boolean {
  return release !== undefined && release.checksRequestIds !== true;
}

/**
 * The peer request that a member sends to get a snapshot for rebuilding its store. The snapshot is not in the response.
 * It is sent like any other snapshot, to the peer URL in the membership, so the request discloses no data to its
 * sender.
 */
import { encodeText } from "@etcd-ts/proto";
import { type Message, MessageType, newMessage } from "@etcd-ts/raft";
import type { PeerRequest, PeerResponse } from "../../ports/index.ts";
import { formatId, type Membership, parseId } from "../../state/membership/index.ts";

/** The request's path prefix, which is followed by the ID of the member that needs the snapshot. */
export const snapshotRequestPrefix = "/raft/rebuild/";
/** The HTTP status that indicates that a snapshot is being sent. */
export const snapshotOnItsWay = 202;

/** The responding member, and its snapshot sender. */
export interface SnapshotRequestParts {
  readonly memberId: bigint;
  readonly membership: Membership;
  readonly snapshots: { isSendingTo(id: bigint): boolean; send(message: Message): void };
}

/** Builds the request that asks a peer to send a snapshot to the member with this ID. */
export function snapshotRequest(memberId: bigint): PeerRequest {
  return { method: "POST", path: snapshotRequestPrefix + formatId(memberId), body: new Uint8Array(0) };
}

/** Starts to send a snapshot to the member that the path names, unless one is being sent to it already. */
export function serveSnapshotRequest(
  { memberId, membership, snapshots }: SnapshotRequestParts,
  path: string,
): PeerResponse {
  const to = parseId(path.slice(snapshotRequestPrefix.length));
  if (to === undefined || to === memberId || membership.member(to) === undefined) {
    return { status: 404, headers: {}, body: encodeText("member not found in cluster\n") };
  }

  // Term 1 precedes every election, so a recipient with a running Raft core does not mistake the sender for its leader.
  if (!snapshots.isSendingTo(to)) snapshots.send({ ...newMessage(MessageType.snap, to), from: memberId, term: 1 });
  return { status: snapshotOnItsWay, headers: {}, body: new Uint8Array(0) };
}

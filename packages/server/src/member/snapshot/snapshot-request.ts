/**
 * The peer request by which a member that rebuilds its store asks another for a snapshot. The snapshot is not in the response: it is sent
 * like any other, to the peer URL in the membership, so the request reveals nothing to whoever makes it.
 */
import { type Message, MessageType, newMessage } from "@etcd-ts/raft";
import { formatId, type Membership, parseId } from "../../membership/index.ts";
import type { PeerAnswer, PeerRequest } from "../../ports/index.ts";

/** The path of the request, up to the id of the member that needs the snapshot. */
export const snapshotRequestPrefix = "/raft/rebuild/";
/** The status that says that a snapshot is being sent. */
export const snapshotOnItsWay = 202;

/** The member that answers, and how it sends snapshots. */
export interface SnapshotRequestParts {
  readonly memberId: bigint;
  readonly membership: Pick<Membership, "member">;
  readonly snapshots: { isSendingTo(id: bigint): boolean; send(message: Message): void };
}

/** Returns the request for a snapshot that is to be sent to a member. */
export function snapshotRequest(memberId: bigint): PeerRequest {
  return { method: "POST", path: snapshotRequestPrefix + formatId(memberId), body: new Uint8Array(0) };
}

/** Starts to send a snapshot to the member that the path names, unless one is being sent to it already. */
export function answerSnapshotRequest(
  { memberId, membership, snapshots }: SnapshotRequestParts,
  path: string,
): PeerAnswer {
  const to = parseId(path.slice(snapshotRequestPrefix.length));
  if (to === undefined || to === memberId || membership.member(to) === undefined) {
    return { status: 404, headers: {}, body: new TextEncoder().encode("member not found in cluster\n") };
  }
  // Term 1 precedes every election, so a member whose raft is running does not take the sender for its leader.
  if (!snapshots.isSendingTo(to)) snapshots.send({ ...newMessage(MessageType.snap, to), from: memberId, term: 1 });
  return { status: snapshotOnItsWay, headers: {}, body: new Uint8Array(0) };
}

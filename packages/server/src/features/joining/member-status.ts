/** Builds a running member's response to `POST /cluster/status`. */
import { confirmLeadership, type Member } from "../../member/index.ts";
import { formatId, formatLineage, parseId } from "../../state/membership/index.ts";
import { clusterNameOf } from "./cluster-name.ts";
import { decodeId, fieldsOf, type PeerStatus, type Placement, statusOf } from "./protocol.ts";

/** Returns the member's status, including what it knows about the requester that `body` names. */
export async function memberStatus(
  member: Member,
  { body, placement }: { readonly body: Uint8Array; readonly placement: Placement | undefined },
): Promise<PeerStatus> {
  const { membership, options } = member;
  const isLeader = await confirmLeadership(member);

  const fields = fieldsOf(body);
  const id = parseId(decodeId(fields["id"]) ?? "0")!;
  const requester = membership.member(id);
  const clusterId = formatId(member.clusterId);
  // A member gets a WAL only after it was added. So if the leader does not know a requester that has one, a quorum recovery has
  // discarded the entry that added it.
  const isForgotten = isLeader && requester === undefined && fields["clusterId"] === clusterId;

  return statusOf({
    state: "member",
    self: { id: formatId(member.memberId), name: options.name, peerUrls: options.advertisePeerUrls },
    clusterId,
    clusterName: placement?.clusterName ?? clusterNameOf(options),
    initialMembers: placement?.isBootstrap ? placement.members : [],
    removalCause: membership.removalCause(id),
    generation: formatLineage(membership.generations),
    isLeader,
    leaderUrls: membership.member(member.leaderId)?.peerUrls ?? [],
    requesterUrls: requester?.peerUrls ?? [],
    hasRequesterServed: (requester?.clientUrls.length ?? 0) > 0,
    isRequesterRemoved: membership.isRemoved(id) || isForgotten,
  });
}

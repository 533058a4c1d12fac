/**
 * Finds a cluster that has continued this member's data after a quorum recovery, and shares no member with this one (ADR 0033). The
 * two exchange no Raft traffic, so only `--join` leads from one to the other.
 */
import type { Member } from "../../member/index.ts";
import type { PeerClient } from "../../ports/index.ts";
import { formatId, generationsBeyond, parseLineage } from "../../state/membership/index.ts";
import { type PeerStatus, surveyPeers } from "./protocol.ts";

/** Asks the URLs that belong to no member, and returns the statuses of the leaders there whose recovery this cluster has missed. */
export async function findRecoveredLeaders(
  { membership, memberId, clusterId }: Member,
  { urls, client }: { readonly urls: readonly string[]; readonly client: PeerClient },
): Promise<PeerStatus[]> {
  const outside = urls.filter((url) => !membership.members.some(({ peerUrls }) => peerUrls.includes(url)));
  if (outside.length === 0) return [];

  const requester = { id: formatId(memberId), clusterId: formatId(clusterId) };
  const responses = await surveyPeers(client, { urls: outside, requester });
  return responses.flatMap(({ status }) => {
    if (status?.isLeader !== true || status.clusterId !== requester.clusterId) return [];

    // A survivor that is still a member here is met through Raft. At another address it is a drill, which must stop nothing.
    const [missed] = generationsBeyond(parseLineage(status.generation) ?? [], membership.generations);
    return missed !== undefined && membership.member(missed.survivorId) === undefined ? status : [];
  });
}

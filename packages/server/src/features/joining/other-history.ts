/**
 * Finds a cluster that has continued this member's data after a quorum recovery, and shares no member with this one
 * (ADR 0033). The two exchange no Raft traffic, so only `--join` leads from one to the other.
 */
import type { Member } from "../../member/index.ts";
import type { PeerClient } from "../../ports/index.ts";
import {
  addressHash,
  formatId,
  generationName,
  generationsBeyond,
  parseLineage,
} from "../../state/membership/index.ts";
import { surveyPeers } from "./protocol.ts";

/**
 * Asks the URLs that belong to no member. Returns the evidence if a leader there descends from a recovery that this
 * cluster has missed.
 */
export async function findOtherHistory(
  { membership, clusterId }: Member,
  { urls, client }: { readonly urls: readonly string[]; readonly client: PeerClient },
): Promise<string | undefined> {
  const outside = urls.filter((url) => !membership.members.some(({ peerUrls }) => peerUrls.includes(url)));
  if (outside.length === 0) return undefined;

  for (const { url, status } of await surveyPeers(client, { urls: outside, requester: {} })) {
    if (status?.isLeader !== true || status.clusterId !== formatId(clusterId)) continue;

    const [missed] = generationsBeyond(parseLineage(status.generation) ?? [], membership.generations);
    if (missed === undefined) continue;

    // A recovery on a copy of a current member, at another address, is a drill.
    const original = membership.member(missed.survivorId);
    if (original !== undefined && addressHash(original.peerUrls) !== missed.survivorAddress) continue;
    return (
      `a quorum recovery began generation ${generationName([missed])} at commit index ${missed.commit}, ` +
      `and ${url} leads it beside this cluster`
    );
  }
  return undefined;
}

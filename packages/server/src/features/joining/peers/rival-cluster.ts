/**
 * Detects a second cluster: one with another ID (`otherClusterAt`), or one that has continued the same data after a
 * quorum recovery (`missedRecovery`). Every check of a start, a recovery and a running member uses these two.
 */

import { decodeText } from "@etcd-ts/proto";
import type { Member } from "../../../member/index.ts";
import type { PeerClient } from "../../../ports/index.ts";
import {
  addressHash,
  decodeMembers,
  formatId,
  type Generation,
  generationName,
  generationsBeyond,
  parseLineage,
  type ReadonlyMember,
} from "../../../state/membership/index.ts";
import { restoredWait, rivalWait, type WaitRecord } from "../decide/wait-causes.ts";
import type { IncarnationRecord } from "../files/incarnation.ts";
import type { Participant, PeerStatus, StatusResponse } from "./protocol.ts";
import { isLeader, peerUrlsOf, surveyPeers } from "./survey.ts";

/**
 * Returns the ID of the cluster that a responder serves, unless it is one of `ownIds`. The cluster must have a quorum,
 * or a leftover member could stop the cluster that was restored to replace its own. A single member that shows its copy
 * counts before it leads.
 */
export function otherClusterAt(
  { status }: StatusResponse,
  ownIds: readonly string[],
  { needsQuorum = true } = {},
): string | undefined {
  if (status === undefined || status.waiting !== undefined) return undefined;

  const serves = needsQuorum ? status.isLeader || status.copy?.members.length === 1 : status.state === "member";
  const { clusterId } = status.copy ?? status;
  return serves && !ownIds.includes(clusterId) ? clusterId : undefined;
}

/** Returns the first quorum recovery that a running member of the same cluster has been through, and `own` has not. */
export function missedRecovery(
  { status }: StatusResponse,
  own: { readonly clusterId: string; readonly generations: readonly Generation[] },
): Generation | undefined {
  const theirs = status?.state === "member" ? (status.copy ?? status) : undefined;
  if (theirs?.clusterId !== own.clusterId) return undefined;

  return generationsBeyond(parseLineage(theirs.generation) ?? [], own.generations)[0];
}

/** Returns the wait record for a server whose peer runs on a restore that has replaced their cluster. */
export function missedRestore(
  responses: readonly StatusResponse[],
  own: { clusterId: string; self: Participant; incarnations: IncarnationRecord },
): WaitRecord | undefined {
  for (const { url, status } of responses) {
    if (status === undefined || !isAmong(own, status.replacedIds)) continue;
    if (own.incarnations.ignoredClusters.includes(status.clusterId)) continue;
    return restoredWait(status.clusterId, url);
  }
  return undefined;
}

function isAmong({ clusterId, self }: Pick<PeerStatus, "clusterId" | "self">, ids: readonly string[]): boolean {
  return ids.some((id) => id === clusterId || id === self?.id);
}

/** The URLs to query, and this server's own cluster. */
export interface RivalSearch {
  readonly urls: readonly string[];
  readonly voters: readonly Omit<Participant, "id">[];
  /**
   * The cluster IDs that never count as rivals: that of this server's own cluster, and those that an operator has
   * decided to ignore.
   */
  readonly ignoredIds: readonly string[];
  /**
   * Whether this server bootstrapped alone from an empty disk. If so, another cluster is a rival even if it has no
   * quorum.
   */
  readonly isLoneBootstrap: boolean;
  /** The URLs that the operator has named as this server's peers. A cluster there need not list this server. */
  readonly peerUrls?: readonly string[];
  /** The clusters that this server's restores have replaced. One is a rival only if an operator has chosen it since. */
  readonly replaced?: { readonly ids: readonly string[]; readonly by: string };
}

/**
 * Returns the wait record for a server that should belong to another cluster. An incoming connection proves little,
 * because addresses are reused, so that cluster must also list every voter of the local one, by name and URL.
 */
export async function findRival(
  client: PeerClient,
  { urls, voters, ignoredIds, isLoneBootstrap, peerUrls = [], replaced }: RivalSearch,
): Promise<WaitRecord | undefined> {
  for (const response of await surveyPeers(client, urls)) {
    const url = response.status?.self?.peerUrls[0];
    const clusterId = otherClusterAt(response, ignoredIds, { needsQuorum: !isLoneBootstrap });
    if (clusterId === undefined || url === undefined) continue;
    const isReplaced = replaced && isAmong({ clusterId, self: response.status?.self }, replaced.ids);
    if (isReplaced && !response.status?.ignoredClusters.includes(replaced.by)) continue;
    if (peerUrls.includes(response.url)) return rivalWait(clusterId, url);

    const members = await requestMembers(client, url);
    const isListed = (voter: Omit<Participant, "id">) =>
      members.some((one) => one.name === voter.name && one.peerUrls.some((url) => voter.peerUrls.includes(url)));
    if (voters.length > 0 && voters.every(isListed)) return rivalWait(clusterId, url);
  }

  return undefined;
}

/**
 * Asks the URLs that belong to no member. Returns the evidence if a leader there descends from a recovery that this
 * cluster has missed. The two exchange no Raft traffic, so only `--join` leads from one to the other.
 */
export async function findOtherHistory(
  { membership, clusterId }: Member,
  { urls, client }: { readonly urls: readonly string[]; readonly client: PeerClient },
): Promise<string | undefined> {
  const own = { clusterId: formatId(clusterId), generations: membership.generations };
  const responses = await surveyPeers(client, urls, { except: peerUrlsOf(membership.members) });

  for (const response of responses.filter(isLeader)) {
    const missed = missedRecovery(response, own);
    if (missed === undefined) continue;

    // A recovery on a copy of a current member, at another address, is a drill.
    const original = membership.member(missed.survivorId);
    if (original !== undefined && addressHash(original.peerUrls) !== missed.survivorAddress) continue;
    return (
      `a quorum recovery began generation ${generationName([missed])} at commit index ${missed.commit}, ` +
      `and ${response.url} leads it beside this cluster`
    );
  }
  return undefined;
}

async function requestMembers(client: PeerClient, url: string): Promise<readonly ReadonlyMember[]> {
  const response = await client
    .ask(url, { method: "GET", path: "/members", body: new Uint8Array(0) })
    .catch(() => undefined);
  const members = response?.status === 200 ? decodeMembers(decodeText(response.body)) : undefined;
  return members?.ok ? members.value : [];
}

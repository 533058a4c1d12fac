/**
 * Detects that this server's data belongs to a duplicate cluster, and finds the cluster that the server should be part
 * of.
 *
 * An incoming connection from another cluster proves little, because addresses are reused. The other cluster must also
 * list every voter of the local cluster, by name and URL. And it must have a quorum; otherwise a leftover member could
 * stop the cluster that was restored to replace its own. `isLoneBootstrap` waives the quorum, and `peerUrls`
 * the member list.
 */

import type { PeerClient } from "../../ports/index.ts";
import { decodeMembers, type ReadonlyMember } from "../../state/membership/index.ts";
import { type Participant, surveyPeers } from "./protocol.ts";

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
}

/** Returns the ID and a peer URL of another cluster that this server should belong to, if there is one. */
export async function findRival(
  client: PeerClient,
  { urls, voters, ignoredIds, isLoneBootstrap, peerUrls = [] }: RivalSearch,
): Promise<{ readonly clusterId: string; readonly url: string } | undefined> {
  for (const { url: askedUrl, status } of await surveyPeers(client, { urls, requester: {} })) {
    const url = status?.self?.peerUrls[0];
    if (status?.state !== "member" || url === undefined || ignoredIds.includes(status.clusterId)) continue;
    if (!status.isLeader && !isLoneBootstrap) continue;
    if (peerUrls.includes(askedUrl)) return { clusterId: status.clusterId, url };

    const members = await requestMembers(client, url);
    const isListed = (voter: Omit<Participant, "id">) =>
      members.some((one) => one.name === voter.name && one.peerUrls.some((url) => voter.peerUrls.includes(url)));
    if (voters.length > 0 && voters.every(isListed)) return { clusterId: status.clusterId, url };
  }

  return undefined;
}

async function requestMembers(client: PeerClient, url: string): Promise<readonly ReadonlyMember[]> {
  const response = await client
    .ask(url, { method: "GET", path: "/members", body: new Uint8Array(0) })
    .catch(() => undefined);
  const members = response?.status === 200 ? decodeMembers(new TextDecoder().decode(response.body)) : undefined;
  return members?.ok ? members.value : [];
}

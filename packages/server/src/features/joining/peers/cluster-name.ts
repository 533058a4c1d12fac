/**
 * The cluster's name, which keeps a new member out of a cluster that it was not meant for. An empty name is unknown,
 * and matches any.
 *
 * The name is not replicated, because Go etcd members could not apply such an entry. Each member records it in
 * `join.json` when it bootstraps or joins.
 */

import type { Member, MemberOptions } from "../../../member/index.ts";
import type { PeerClient } from "../../../ports/index.ts";
import { firstUrlsOf, surveyPeers } from "./survey.ts";

const defaultToken = "etcd-cluster";

/** Returns the name in `--initial-cluster-token`, or an empty one if the flag has its default. */
export function clusterNameOf({ initialClusterToken }: Pick<MemberOptions, "initialClusterToken">): string {
  return initialClusterToken === defaultToken ? "" : initialClusterToken;
}

/**
 * Returns the name of a cluster whose leader has recorded none: the name on which all responding voters that have a
 * name agree. Earlier releases ignored the flag that sets the name, so the voters may disagree, and the result is then
 * "".
 */
export async function agreedClusterName(leader: Member, client: PeerClient): Promise<string> {
  const connected = leader.membership.voters.filter(({ id }) => leader.cluster.connectionOf(id).isConnected);
  const responses = await surveyPeers(client, firstUrlsOf(connected), { isDirect: true });

  const names = [clusterNameOf(leader.options), ...responses.map(({ status }) => status?.clusterName ?? "")];
  const [name = "", ...others] = new Set(names.filter((one) => one !== ""));
  return others.length === 0 ? name : "";
}

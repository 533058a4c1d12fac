/** Rejects requests that the release of another member cannot apply. */

import { type EtcdError, etcdError } from "@etcd-ts/proto";
import type { Logger, PeerNetwork, PeerRelease } from "../../ports/index.ts";
import { formatId, type Membership } from "../../state/membership/index.ts";

/** The members and their releases, as this member sees them. */
export interface ClusterReleases {
  readonly memberId: bigint;
  readonly membership: Membership;
  readonly network: Pick<PeerNetwork, "releaseOf">;
  readonly log: Logger;
}

/**
 * Returns an error that names the first member not known to support this kind of entry; undefined if all members
 * support it.
 */
export function refusalOfExtension(kind: string, cluster: ClusterReleases): EtcdError | undefined {
  for (const { id, name } of cluster.membership.members) {
    if (id === cluster.memberId) continue;
    const release = cluster.network.releaseOf(id);
    if (release?.extensions?.includes(kind) === true) continue;
    const member = name === "" ? formatId(id) : `${name} (${formatId(id)})`;
    return etcdError("notCapable", { detail: `member ${member} ${reasonOf(release, kind)}` });
  }
  return undefined;
}

function reasonOf(release: PeerRelease | undefined, kind: string): string {
  if (release === undefined) return "has not connected yet, so its release is unknown; start it or remove it";
  const lack = `which cannot apply ${kind} entries`;
  return release.isOurs
    ? `runs an earlier release of etcd-ts, ${lack}; finish the rolling upgrade`
    : `runs Go etcd ${release.version}, ${lack}; replace it with an etcd-ts member`;
}

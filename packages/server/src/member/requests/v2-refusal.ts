/**
 * Decides whether v2 writes are allowed in a mixed-version cluster. etcd 3.6 and later store no v2 keys. Keys written
 * in such a cluster would be lost as soon as a member restores a snapshot from one of them, and a snapshot with v2 keys
 * sent by etcd 3.5 or earlier stops them permanently. Reads, TTL expiry and the cluster's own records are always
 * allowed.
 */
import type { Request } from "@etcd-ts/proto";
import { compareMinor } from "../../lib/compare-minor.ts";
import type { PeerNetwork, PeerRelease } from "../../ports/index.ts";
import { formatId, type Membership, type ReadonlyMember } from "../../state/membership/index.ts";
import { namespaces, type V2Failure, type V2Store, v2Methods } from "../../state/v2/index.ts";

/**
 * The code of the v2 error `Root is read only`. It maps to HTTP 400, so clients report the cause instead of trying
 * another member.
 */
const readOnly = 107;
const unheard =
  "has been unreachable since this member started, and may run an etcd without a v2 store: start it once, or remove it";
const reads: ReadonlySet<string> = new Set([v2Methods.quorumGet, v2Methods.sync]);

/** The membership, the releases of the peers, and the v2 store. */
export interface V2Surroundings {
  readonly memberId: bigint;
  readonly membership: Pick<Membership, "members">;
  readonly network: Pick<PeerNetwork, "releaseOf">;
  readonly v2: Pick<V2Store, "index">;
}

/** Returns whether a peer stores v2 keys: true for this implementation and for etcd before 3.6. */
export function keepsV2({ isOurs, version }: PeerRelease): boolean {
  return isOurs || compareMinor(version, "3.6.0") < 0;
}

/** Returns the v2 error for a request that must not be proposed now, or `undefined` if it may be proposed. */
export function refusalOfV2(request: Request, around: V2Surroundings): V2Failure | undefined {
  const { memberId, membership, network, v2 } = around;
  if (reads.has(request.method) || request.path.startsWith(`${namespaces.members}/`)) return undefined;

  const refuse = (why: string, { name, id }: ReadonlyMember): V2Failure => {
    return {
      code: readOnly,
      cause: `v2 keys are read-only: ${name || formatId(id)} ${why}`,
      index: v2.index,
    };
  };

  let hasOldEtcd = false;
  let silent: ReadonlyMember | undefined;
  for (const member of membership.members) {
    if (member.id === memberId) continue;
    const release = network.releaseOf(member.id);
    if (release === undefined) silent = member;
    else if (!keepsV2(release)) return refuse(`runs etcd ${release.version}, which has no v2 store`, member);
    else hasOldEtcd ||= !release.isOurs;
  }

  // An etcd-ts leader never sends v2 keys to a member that cannot load them. A Go etcd leader has no such check.
  return hasOldEtcd && silent !== undefined ? refuse(unheard, silent) : undefined;
}

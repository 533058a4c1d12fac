/**
 * Whether keys of v2 may be changed. Members of etcd 3.6 and later keep none: what is written beside them would be gone as soon
 * as the others have to go by a snapshot of theirs, and one that an etcd of 3.5 or before passes on ends them for good. Reads and
 * the end of times to live go on.
 */
import type { Request } from "@etcd-ts/proto";
import { compareMinor } from "../../lib/compare-minor.ts";
import { formatId, type Membership, type ReadonlyMember } from "../../membership/index.ts";
import type { PeerNetwork, PeerRelease } from "../../ports/index.ts";
import { type V2Failure, type V2Store, v2Methods } from "../../v2/index.ts";

/** `Root is read only`: status 400, so that clients show the cause instead of asking the next member. */
const readOnly = 107;
const unheard =
  "has been unreachable since this member started, and may run an etcd without a v2 store: start it once, or remove it";
const reads: ReadonlySet<string> = new Set([v2Methods.quorumGet, v2Methods.sync]);

/** The cluster around this member, and what the others run. */
export interface V2Surroundings {
  readonly memberId: bigint;
  readonly membership: Pick<Membership, "members">;
  readonly network: Pick<PeerNetwork, "releaseOf">;
  readonly v2: Pick<V2Store, "index">;
}

/** Whether a member holds the keys of v2, as those of this make and etcd before 3.6 do. */
export function keepsV2({ isOurs, version }: PeerRelease): boolean {
  return isOurs || compareMinor(version, "3.6.0") < 0;
}

/** Why a request of v2 must not be proposed now, in the form in which v2 refuses; `undefined` when it may be. */
export function refusalOfV2(request: Request, around: V2Surroundings): V2Failure | undefined {
  const { memberId, membership, network, v2 } = around;
  if (reads.has(request.method)) return undefined;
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
  // A leader of this make sees to it that nobody gets what ends him; one of etcd does not.
  return hasOldEtcd && silent !== undefined ? refuse(unheard, silent) : undefined;
}

/** Sets the v2 index marker of a member whose data was imported from etcd 3.6 or later: see `v2/index-marker.ts`. */
import { compareMinor } from "../../lib/compare-minor.ts";
import { Membership } from "../../membership/index.ts";
import type { Backend } from "../../ports/index.ts";
import { firstReleaseWithoutTree, recordIndexMarker, V2Store } from "../../v2/index.ts";

/** Sets and commits the v2 index marker in a committed store, unless the cluster has one member or etcd maintained the v2 tree. */
export async function markImportedTree(backend: Backend): Promise<void> {
  const { members, clusterVersion } = new Membership({ backend, maxLearners: Number.POSITIVE_INFINITY });
  if (members.length < 2 || compareMinor(clusterVersion ?? "", firstReleaseWithoutTree) < 0) return;
  const v2 = V2Store.open({ backend });
  if (v2.hasKeys) return;
  v2.apply(recordIndexMarker("local"));
  await backend.commit();
}

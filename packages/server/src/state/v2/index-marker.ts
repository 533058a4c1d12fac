/**
 * The marker of a v2 index that members may disagree on. etcd 3.6 and later generate a new v2 tree for every snapshot,
 * so members that import one get different indexes, and would name in-order keys and evaluate `prevIndex` differently.
 *
 *   1. A member that imports such a tree sets the marker to `local`.
 *   2. It proposes `shared`, which sets the marker on every member, also on those that imported nothing.
 *   3. The first client write after that removes the marker, and sets the index to a value derived from its log entry.
 *
 * The marker is an ordinary node outside the clients' keys, so it is persisted and travels in snapshots.
 */
import { Request } from "@etcd-ts/proto";
import { namespaces } from "./paths.ts";

/** The path of the marker's node in the tree. */
export const indexMarkerPath: string = `${namespaces.members}/renumber`;

/** The first release of etcd that does not keep its v2 tree. */
export const firstReleaseWithoutTree = "3.6.0";

/** Returns the v2 request that sets the index marker to `scope`. */
export function recordIndexMarker(scope: "local" | "shared"): Request {
  return Request.create({ method: "PUT", path: indexMarkerPath, val: scope });
}

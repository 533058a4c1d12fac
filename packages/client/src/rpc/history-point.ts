/**
 * Defines HistoryPoint, a position in a cluster's history. A client uses it to detect that the cluster was restored.
 */
import type { ResponseHeader } from "@etcd-ts/proto";

/** A cluster's ID, and a revision that the cluster has reached. */
export type HistoryPoint = Pick<ResponseHeader, "clusterId" | "revision">;

/**
 * Whether two points are from different clusters. An ID of 0 means unknown, because proxies omit it from some
 * responses.
 */
export function isOtherCluster(one: HistoryPoint, other: HistoryPoint): boolean {
  return one.clusterId !== other.clusterId && one.clusterId !== 0n && other.clusterId !== 0n;
}

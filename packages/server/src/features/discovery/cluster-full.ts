/** The error for a member that registers after the cluster has reached its configured size. */

/** Error text, as etcd words it. */
export const clusterFullText = "discovery: cluster is full";

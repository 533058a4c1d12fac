/** The error for a member that registers after the cluster has reached its configured size. */

/** The text of the "cluster is full" error, identical to etcd's. */
export const clusterFullText = "discovery: cluster is full";

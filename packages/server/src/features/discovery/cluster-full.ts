/** The error for a member that registers after the cluster has reached its configured size. */

/** Thrown by v2 and v3 discovery. Its text is identical to etcd's. */
export class DiscoveryFullError extends Error {
  constructor() {
    super("discovery: cluster is full");
  }
}

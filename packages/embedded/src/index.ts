/** An in-process etcd server: `EtcdServer.start()` for one member, `EtcdServer.startCluster(3)` for a cluster. */

export type { ClusterMember } from "./cluster-member.ts";
export { EtcdServer } from "./etcd-server.ts";
export type { EtcdServerOptions, LocalClientOptions, LogEntry, PostgresConfig } from "./server-options.ts";

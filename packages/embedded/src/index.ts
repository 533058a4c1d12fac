/** An in-process etcd server: `EtcdServer.start()` for one member, `EtcdServer.startCluster(3)` for a cluster. */
export { EtcdServer } from "./etcd-server.ts";
export type { EtcdServerOptions, LocalClientOptions, LogEntry } from "./server-options.ts";

/** The public handle of one embedded member. This type exposes no server internals. */
import type { EtcdClient } from "@etcd-ts/client";
import type { LocalClientOptions } from "./server-options.ts";

/**
 * One member of an embedded server or cluster, for failover tests. `stop`, `restart`, `isolate` and `reconnect` resolve
 * once the connected members have a leader, or without waiting if they lack a quorum. They reject if there is no leader
 * after 30 s.
 */
export interface ClusterMember {
  /** The name in the member list: by default `m1`, `m2` and so on. */
  readonly name: string;
  /**
   * Client URLs for other processes, which stay the same after a restart. Empty unless `listen` or the flag
   * `listen-client-urls` is set.
   */
  readonly urls: readonly string[];
  /** Whether the member has started and not stopped. An isolated member keeps running. */
  readonly isRunning: boolean;
  /** Returns a client that connects only to this member. */
  client(options?: LocalClientOptions): EtcdClient;
  /** Shuts the member down gracefully, and keeps its data. A leader transfers its leadership, unless it is isolated. */
  stop(): Promise<void>;
  /** Stops the member if it runs, and starts it with its data. It serves clients once it has reached a quorum. */
  restart(): Promise<void>;
  /**
   * Partitions the member from the other members until `reconnect`. Clients can still reach it. Rejects on PostgreSQL.
   */
  isolate(): Promise<void>;
  /** Ends the isolation of this member. */
  reconnect(): Promise<void>;
}

/**
 * Registers all services of the proxy on one gRPC server.
 */
import type { EtcdClient } from "@etcd-ts/client";
import { allMethods, methodRulesOf } from "@etcd-ts/proto";
import type { GrpcServer, WireClock } from "@etcd-ts/wire";
import { serveAudit } from "./audit-proxy.ts";
import type { SharingCounts } from "./broadcast.ts";
import { type Registration, serveCluster } from "./cluster-proxy.ts";
import { forwardLogins, forwardStream, forwardUnary } from "./forward.ts";
import { Identities } from "./identities.ts";
import { KvProxy } from "./kv-proxy.ts";
import { LeaseProxy } from "./lease-proxy.ts";
import { serveLocks } from "./lock-proxy.ts";
import { Namespace } from "./namespace.ts";
import { serveQuotas } from "./quota-proxy.ts";
import { RangeCache } from "./range-cache.ts";
import { ReadOrder } from "./read-order.ts";
import { type Collector, SharedEvents } from "./shared-events.ts";
import { WatchProxy } from "./watch-proxy.ts";

/** Dependencies and settings of a proxy. */
export interface ProxyParts {
  readonly server: GrpcServer;
  /** The client for upstream requests without a token. */
  readonly client: EtcdClient;
  readonly clock: WireClock;
  readonly namespace: string;
  readonly registration: Registration;
  /** If true, a read never returns an older revision than an earlier response did. */
  readonly ordersReads?: boolean;
  /** The garbage collector, which the proxy runs only while it has events queued for slow clients. */
  readonly collector?: Collector;
}

/** A running gRPC proxy: its range cache, and its counts of coalesced watchers and events. */
export interface GrpcProxy {
  readonly cache: RangeCache;
  readonly counts: SharingCounts;
  close(): void;
}

/** Creates the proxy and registers all of its services. */
export function createProxy(options: ProxyParts): GrpcProxy {
  const { server, client, clock, namespace, registration, ordersReads, collector } = options;
  const identities = new Identities(client, clock);
  const cache = new RangeCache();
  const counts: SharingCounts = { coalescedWatchers: 0, coalescedEvents: 0 };
  const parts = { server, identities, clock, namespace: new Namespace(namespace), cache, counts };
  new KvProxy({ ...parts, order: ordersReads ? new ReadOrder() : undefined });
  new WatchProxy({ ...parts, shared: new SharedEvents(collector) });
  new LeaseProxy(parts);
  forwardLogins(parts);
  serveLocks(parts);
  serveQuotas(parts);
  serveAudit(parts);
  serveCluster({ ...parts, client }, registration);

  for (const method of allMethods.filter(({ path }) => methodRulesOf(path).isForwarded)) {
    if (method.kind === "unary") forwardUnary(parts, method);
    else forwardStream(parts, method);
  }

  return { cache, counts, close: () => identities.close() };
}

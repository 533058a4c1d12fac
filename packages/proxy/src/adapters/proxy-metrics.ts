/** The metrics of the proxy's cache and shared watches, with etcd's names and types. */
import type { Metrics } from "@etcd-ts/server/node";
import type { GrpcProxy } from "../create-proxy.ts";

/** Declares the `etcd_grpc_proxy_*` metrics, which are read at each scrape. */
export function declareProxyMetrics(metrics: Metrics, { cache, counts }: GrpcProxy): void {
  const named = (name: string, help: string) => ({ name: `etcd_grpc_proxy_${name}`, help });

  metrics.gaugeOf(named("cache_hits_total", "Total number of cache hits"), () => cache.hitCount);
  metrics.gaugeOf(named("cache_keys_total", "Total number of keys/ranges cached"), () => cache.size);
  metrics.gaugeOf(named("cache_misses_total", "Total number of cache misses"), () => cache.missCount);

  const events = named("events_coalescing_total", "Total number of events coalescing");
  metrics.counterOf(events, () => counts.coalescedEvents);
  const watchers = named("watchers_coalescing_total", "Total number of current watchers coalescing");
  metrics.gaugeOf(watchers, () => counts.coalescedWatchers);
}

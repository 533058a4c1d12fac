/**
 * The metrics of quotas. They have no label for the prefix, because `/metrics` needs no login and must not reveal key
 * names.
 */
import type { Metrics } from "../../ports/index.ts";
import type { QuotaStore } from "./quota-store.ts";

/** Declares the quota and rate limit metrics, which are computed at each scrape. */
export function declareQuotaMetrics(metrics: Metrics, { prefixes, rateLimits }: QuotaStore): void {
  const share = (used: number, limit: number) => (limit === 0 ? 0 : used / limit);
  const utilizations = () =>
    prefixes.list().map((one) => Math.max(share(one.usedBytes, one.maxBytes), share(one.usedKeys, one.maxKeys)));
  metrics.gaugeOf({ name: "etcd_server_prefix_quotas", help: "The number of prefix quotas." }, () => prefixes.size);
  metrics.gaugeOf(
    { name: "etcd_server_prefix_quota_utilization_max", help: "The use of the fullest prefix quota; 1 means full." },
    () => Math.max(0, ...utilizations()),
  );
  metrics.counterOf(
    { name: "etcd_server_prefix_quota_rejected_total", help: "The number of writes rejected by a prefix quota." },
    () => prefixes.rejectedCount,
  );
  metrics.gaugeOf({ name: "etcd_server_rate_limits", help: "The number of rate limits." }, () => rateLimits.size);
}

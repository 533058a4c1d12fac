/** The metrics of the v2 key space, named as in etcd. They are computed at scrape time from the store's statistics. */
import type { Metrics } from "../../ports/index.ts";
import type { CountedOperation, V2Stats } from "./stats.ts";

/** The counters of `V2Store` that the metrics are computed from. */
export interface CountedV2 {
  readonly stats: V2Stats;
  /** The number of recursive reads. They are also counted in `stats.getsSuccess` and `stats.getsFail`. */
  readonly recursiveReads: { readonly success: number; readonly fail: number };
  readonly watchRequests: number;
}

const writes = ["set", "create", "update", "compareAndSwap", "delete", "compareAndDelete"] as const;

/** Declares all metrics of the v2 key space. */
export function declareV2Metrics(metrics: Metrics, store: CountedV2): void {
  const declare = (name: string, action: string, read: () => number) =>
    metrics.counterOf({ name: `etcd_debugging_store_${name}`, help: helps[name]!, labels: { action } }, read);
  const readsOf = {
    get: ({ stats, recursiveReads: { success, fail } }: CountedV2) => ({
      success: stats.getsSuccess - success,
      fail: stats.getsFail - fail,
    }),
    getRecursive: ({ recursiveReads }: CountedV2) => recursiveReads,
  };
  for (const [action, read] of Object.entries(readsOf)) {
    declare("reads_total", action, () => read(store).success + read(store).fail);
    declare("reads_failed_total", action, () => read(store).fail);
  }
  for (const action of writes) {
    const operation: CountedOperation = action === "set" ? "sets" : action;
    declare("writes_total", action, () => store.stats[`${operation}Success`] + store.stats[`${operation}Fail`]);
    declare("writes_failed_total", action, () => store.stats[`${operation}Fail`]);
  }
  const name = (text: string) => `etcd_debugging_store_${text}`;
  metrics.counterOf(
    { name: name("expires_total"), help: "Total number of expired keys." },
    () => store.stats.expireCount,
  );
  metrics.counterOf(
    { name: name("watch_requests_total"), help: "Total number of incoming watch requests (new or reestablished)." },
    () => store.watchRequests,
  );
  metrics.gaugeOf({ name: name("watchers"), help: "Count of currently active watchers." }, () => store.stats.watchers);
}

const helps: Readonly<Record<string, string>> = {
  reads_total: "Total number of reads action by (get/getRecursive), local to this member.",
  reads_failed_total: "Failed read actions by (get/getRecursive), local to this member.",
  writes_total: "Total number of writes (e.g. set/compareAndDelete) seen by this member.",
  writes_failed_total: "Failed write actions (e.g. set/compareAndDelete), seen by this member.",
};

/** Maps metrics that etcd 3.5 renamed to their old names. etcd 3.4 exports both. */
import type { OlderNames } from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";

const namesOf34: OlderNames = {
  etcd_mvcc_range_total: "etcd_debugging_mvcc_range_total",
  etcd_mvcc_put_total: "etcd_debugging_mvcc_put_total",
  etcd_mvcc_delete_total: "etcd_debugging_mvcc_delete_total",
  etcd_mvcc_txn_total: "etcd_debugging_mvcc_txn_total",
  etcd_mvcc_db_total_size_in_bytes: "etcd_debugging_mvcc_db_total_size_in_bytes",
};

/** Returns the legacy metric names that the emulated release exports. */
export function olderMetricNames({ compat }: Pick<ServerConfig, "compat">): OlderNames {
  return compat === "3.4" ? namesOf34 : {};
}

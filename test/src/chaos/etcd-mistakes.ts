/** Excludes known bugs of Go etcd from a round. They also occur in pure Go clusters, so they say nothing about etcd-ts. */
import type { TxnRequest } from "@etcd-ts/proto";
import type { AnyCall, Request } from "../sim/index.ts";

/** Removes the parts of a request that etcd is known to get wrong; undefined if nothing remains. */
export function withoutEtcdsMistakes(asked: Request): Request | undefined {
  // Those of 3.4 list the leases that they know themselves, up to date or not.
  if (asked.kind === "leases") return undefined;
  // etcd 3.7 omits the lease from a keys-only range.
  if (asked.kind === "range") asked.request.keysOnly = false;
  if (asked.kind === "txn") tame(asked.request);
  return asked;
}

/**
 * After a read at a revision that is gone or to come, members of 3.4 part ways: whoever was asked changes nothing, the others do
 * (etcd-io/etcd#18667). And a put that keeps the lease or the value of a key ends them all, if an open-ended delete in front of it took the key.
 */
function tame({ success, failure }: TxnRequest): void {
  for (const { requestRange, requestPut, requestTxn } of [...success, ...failure]) {
    if (requestRange !== undefined) Object.assign(requestRange, { revision: 0, keysOnly: false });
    if (requestPut !== undefined) Object.assign(requestPut, { ignoreLease: false, ignoreValue: false });
    if (requestTxn !== undefined) tame(requestTxn);
  }
}

/** The longest time that Go can name, in seconds. */
const forever = 9_223_372_036;

/**
 * Discards a response that etcd is known to get wrong. A new leader reports unlimited TTLs until it has taken over the
 * leases, and an etcd-ts member forwards that response.
 */
export function forgetEtcdsMistake(call: AnyCall): void {
  if (call.kind !== "timeToLive" || call.response?.ttl !== forever) return;
  call.response = undefined;
  call.error = "the leader does not know its leases yet";
}

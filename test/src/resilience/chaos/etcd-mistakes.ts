/**
 * Avoids requests that trigger known Go etcd bugs, and removes wrong responses from a round's history. These bugs also
 * occur in pure Go clusters, so they say nothing about etcd-ts.
 */
import { type RangeRequest, SortTarget, type TxnRequest } from "@etcd-ts/proto";
import type { AnyCall, Request } from "../../sim/index.ts";

/**
 * Returns the request without the options that trigger known Go etcd bugs, or undefined if it must not be sent at all.
 */
export function withoutEtcdsMistakes(asked: Request): Request | undefined {
  // Do not send LeaseLeases, because an etcd 3.4 member lists its local leases, which may be stale.
  if (asked.kind === "leases") return undefined;
  if (asked.kind === "range") tameRange(asked.request);
  if (asked.kind === "txn") tameTxn(asked.request);
  return asked;
}

/** Removes the options with which Go etcd's response to a range differs from the model's. */
function tameRange(request: RangeRequest): void {
  // etcd 3.7 omits the lease from a keys-only range.
  request.keysOnly = false;

  // Go's sort keeps the order of ties only for up to 12 keys. Only a range without an end can have more.
  const hasNoEnd = request.rangeEnd.length === 1 && request.rangeEnd[0] === 0;
  if (hasNoEnd) request.sortTarget = SortTarget.KEY;
}

/**
 * Changes a transaction to avoid two bugs of etcd 3.4. After a read at a compacted or future revision, members diverge:
 * the one that received the request changes nothing, and the others apply it (etcd-io/etcd#18667). And a put with
 * `ignore_lease` or `ignore_value` crashes all members if an earlier open-ended delete removed the key.
 */
function tameTxn({ success, failure }: TxnRequest): void {
  for (const { requestRange, requestPut, requestTxn } of [...success, ...failure]) {
    if (requestRange !== undefined) {
      requestRange.revision = 0;
      tameRange(requestRange);
    }
    if (requestPut !== undefined) Object.assign(requestPut, { ignoreLease: false, ignoreValue: false });
    if (requestTxn !== undefined) tameTxn(requestTxn);
  }
}

/** The longest duration that Go can represent, in seconds. */
const forever = 9_223_372_036;

/**
 * Turns a LeaseTimeToLive response with an unlimited TTL into an error, so that the checkers ignore it. A new Go etcd
 * leader wrongly reports unlimited TTLs until it has taken over the leases, and an etcd-ts member forwards that
 * response.
 */
export function forgetEtcdsMistake(call: AnyCall): void {
  if (call.kind !== "timeToLive" || call.response?.ttl !== forever) return;
  call.response = undefined;
  call.error = "the leader does not know its leases yet";
}

/**
 * Returns whether a Go member's output shows a panic that followed its removal. etcd 3.4 closes its database then, and
 * panics if a read is still in flight (etcd-io/etcd#7322).
 */
export function panickedAfterRemoval(output: string): boolean {
  const removedAt = output.indexOf("the member has been permanently removed from the cluster");
  return removedAt >= 0 && output.search(/^panic: /m) > removedAt;
}

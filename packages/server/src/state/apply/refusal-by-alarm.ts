/**
 * Rejects requests while an alarm is active, identically on every member. NOSPACE rejects requests that grow the store:
 * puts, lease grants, and transactions with a put in any branch at any depth. Reads, deletes, compactions and
 * revocations are still allowed, because they are needed to free space. CORRUPT also rejects deletes, compactions,
 * revocations and all transactions.
 */
import { AlarmType, type EtcdError, etcdError, type TxnRequest } from "@etcd-ts/proto";
import type { Alarms } from "../alarm/index.ts";

/** Whether a request makes the store grow. */
export type Growth = "grows" | "shrinks";

/** Returns the error with which the active alarms reject a request, if any. */
export function refusalByAlarm(alarms: Alarms, growth: Growth): EtcdError | undefined {
  if (alarms.isActive(AlarmType.CORRUPT)) return etcdError("corrupt");
  if (growth === "grows" && alarms.isActive(AlarmType.NOSPACE)) return etcdError("noSpace");
  return undefined;
}

/** Returns "grows" if either branch of the transaction contains a put, at any depth. */
export function txnGrowth(request: TxnRequest): Growth {
  return [...request.success, ...request.failure].some(
    ({ requestPut, requestTxn }) =>
      requestPut !== undefined || (requestTxn !== undefined && txnGrowth(requestTxn) === "grows"),
  )
    ? "grows"
    : "shrinks";
}

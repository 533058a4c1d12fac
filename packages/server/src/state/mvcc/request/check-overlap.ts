/**
 * No key may be written twice in a transaction: not put twice, nor put and deleted. Deletes may overlap each other, and
 * the two branches of one nested transaction may write the same key, since only one is taken. As in etcd, the puts of a
 * nested transaction are checked against the deletes of the enclosing level and of earlier nested transactions.
 *
 * Unlike in etcd, an open-ended delete is checked over its whole range. `lenientFromKey` reproduces etcd's bug, which
 * lets the same transaction put keys in that range, and which can crash Go etcd.
 */
import type { RequestOp } from "@etcd-ts/proto";
import { SortedBytesMap } from "../../../lib/sorted-bytes-map.ts";
import { type Failure, failure } from "../failure.ts";
import { intervalOf } from "../key-interval.ts";
import type { CheckOptions } from "./check-request.ts";
import { IntervalSet } from "./interval-set.ts";

/** Keys that the operations of a branch write. */
interface Written {
  readonly puts: SortedBytesMap<true>;
  readonly deletes: IntervalSet;
}

const duplicate = failure("duplicateKey");
const firstKey = new Uint8Array(0);

/** Returns a failure when the operations of a branch write a key twice. */
export function checkOverlap(operations: readonly RequestOp[], options: CheckOptions = {}): Failure | undefined {
  const written = collect(operations, options);
  return "error" in written ? written : undefined;
}

function collect(operations: readonly RequestOp[], options: CheckOptions): Written | Failure {
  const written: Written = { puts: new SortedBytesMap(), deletes: new IntervalSet() };
  for (const { requestDeleteRange } of operations) {
    if (requestDeleteRange === undefined) continue;
    const interval = intervalOf(requestDeleteRange.key, requestDeleteRange.rangeEnd);
    if (interval.end !== undefined || options.lenientFromKey !== true) written.deletes.add(interval);
  }
  for (const { requestTxn } of operations) {
    if (requestTxn === undefined) continue;
    const success = collect(requestTxn.success, options);
    const otherwise = collect(requestTxn.failure, options);
    if ("error" in success) return success;
    if ("error" in otherwise) return otherwise;
    if (!addNested(written, success, otherwise)) return duplicate;
  }
  for (const { requestPut } of operations) {
    if (requestPut !== undefined && !addPut(written, requestPut.key)) return duplicate;
  }
  return written;
}

/**
 * Adds the keys that either branch of a nested transaction writes to `written`. Returns false if a key would be written
 * twice.
 */
function addNested(written: Written, success: Written, otherwise: Written): boolean {
  let free = true;
  success.puts.scan({ start: firstKey }, (key) => {
    free = addPut(written, key);
    return free;
  });
  if (!free) return false;
  otherwise.puts.scan({ start: firstKey }, (key) => {
    const other = success.puts.get(key) === true;
    free = other ? true : addPut(written, key);
    return free;
  });
  for (const interval of success.deletes.intervals) written.deletes.add(interval);
  for (const interval of otherwise.deletes.intervals) written.deletes.add(interval);
  return free;
}

function addPut({ puts, deletes }: Written, key: Uint8Array): boolean {
  return !deletes.contains(key) && puts.set(key, true) === undefined;
}

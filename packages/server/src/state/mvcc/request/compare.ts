/**
 * Evaluates the compares of a transaction. A missing key compares as if its version, revisions and lease were 0, but a
 * value compare of a missing key is false whatever the operator. A range compare must hold for every key in the range,
 * and a range without keys counts as a missing key. An operand that does not match the compare's target counts as
 * unset, and a compare with an unknown operator is true.
 */
import { type Compare, CompareResult, CompareTarget, KeyValue } from "@etcd-ts/proto";
import { compareBytes } from "../../../lib/bytes.ts";
import { intervalOf, isSingleKey } from "../key-interval.ts";
import type { MvccStore } from "../store.ts";

/** The fields of a KeyValue that a compare reads. The value and the lease may be absent if no compare needs them. */
type Compared = Pick<KeyValue, "createRevision" | "modRevision" | "version"> & Partial<KeyValue>;

const missing = KeyValue.create();

/** Returns whether a transaction's compare is true at the store's current revision. */
export function holds(store: MvccStore, compare: Compare): boolean {
  const { key, rangeEnd, target } = compare;
  if (!isSingleKey(rangeEnd)) {
    const found = store.every(intervalOf(key, rangeEnd), (record) => holdsFor(KeyValue.decode(record), compare));
    return found.count === 0 ? holdsFor(undefined, compare) : found.holds;
  }
  // Revisions and versions are in the key index, so comparing them, as distributed locks do, needs no read of the
  // record.
  if (target !== CompareTarget.VALUE && target !== CompareTarget.LEASE) return holdsFor(store.newest(key), compare);
  const record = store.get(key);
  return holdsFor(record && KeyValue.decode(record), compare);
}

/** Returns whether the compare holds for the key-value `kv`. Pass `undefined` as `kv` for a key that does not exist. */
function holdsFor(kv: Compared | undefined, compare: Compare): boolean {
  if (kv === undefined && compare.target === CompareTarget.VALUE) return false;
  const difference = differenceOf(kv ?? missing, compare);
  switch (compare.result) {
    case CompareResult.EQUAL:
      return difference === 0;
    case CompareResult.NOT_EQUAL:
      return difference !== 0;
    case CompareResult.GREATER:
      return difference > 0;
    case CompareResult.LESS:
      return difference < 0;
    default:
      return true;
  }
}

/**
 * Returns a negative number, zero or a positive number if the target field of `kv` is below, equal to or above the
 * operand.
 */
function differenceOf(kv: Compared, compare: Compare): number {
  switch (compare.target) {
    case CompareTarget.VALUE:
      return compareBytes(kv.value ?? missing.value, compare.value ?? missing.value);
    case CompareTarget.LEASE:
      return Number((kv.lease ?? 0n) - (compare.lease ?? 0n));
    case CompareTarget.VERSION:
      return kv.version - (compare.version ?? 0);
    case CompareTarget.CREATE:
      return kv.createRevision - (compare.createRevision ?? 0);
    case CompareTarget.MOD:
      return kv.modRevision - (compare.modRevision ?? 0);
    default:
      return 0;
  }
}

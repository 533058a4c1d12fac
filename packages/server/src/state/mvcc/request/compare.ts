/**
 * Compares of a transaction. A missing key compares as if all its numbers were 0, but a value compare of it is false
 * whatever the operator. A range compare must hold for every key; an empty interval counts as a missing key. An operand
 * that does not match the compare's target counts as unset, and a compare with an unknown operator is true.
 */
import { type Compare, CompareResult, CompareTarget, KeyValue } from "@etcd-ts/proto";
import { compareBytes } from "../../../lib/bytes.ts";
import { intervalOf, isSingleKey } from "../key-interval.ts";
import type { MvccStore } from "../store.ts";

/** A version of a key; without value and lease where no compare needs them. */
type Compared = Pick<KeyValue, "createRevision" | "modRevision" | "version"> & Partial<KeyValue>;

const missing = KeyValue.create();

/** Returns whether a transaction's compare is true at the store's current revision. */
export function holds(store: MvccStore, compare: Compare): boolean {
  const { key, rangeEnd, target } = compare;
  if (!isSingleKey(rangeEnd)) {
    const found = store.every(intervalOf(key, rangeEnd), (record) => holdsFor(KeyValue.decode(record), compare));
    return found.count === 0 ? holdsFor(undefined, compare) : found.holds;
  }
  // Revisions and versions are in the index, so the compares that locks use need no record read.
  if (target !== CompareTarget.VALUE && target !== CompareTarget.LEASE) return holdsFor(store.newest(key), compare);
  const record = store.get(key);
  return holdsFor(record && KeyValue.decode(record), compare);
}

/** Returns whether the compare holds for a version of a key, `undefined` for a missing one. */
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

/** Returns a negative number, zero or a positive number if the target field of `kv` is below, equal to or above the operand. */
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

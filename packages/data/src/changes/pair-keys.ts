/** Pairs up the records of two sorted streams by key, so that they can be compared in constant memory. */
import { compareBytes, type KeyRecord, type SortedRecords } from "../keys/index.ts";

/**
 * A key's current record and the record that it should have. Either is undefined if the key does not exist on that
 * side.
 */
export interface KeyChange {
  readonly key: Uint8Array;
  readonly current: KeyRecord | undefined;
  readonly target: KeyRecord | undefined;
}

/** Yields every key of either side in key order, whether it differs or not. Throws if a side is not sorted. */
export async function* pairKeys(currentSide: SortedRecords, targetSide: SortedRecords): AsyncGenerator<KeyChange> {
  const currents = iteratorOf(currentSide);
  const targets = iteratorOf(targetSide);
  let target = (await targets.next()).value;
  let current = (await currents.next()).value;
  let previous: Uint8Array | undefined;

  while (current !== undefined || target !== undefined) {
    const order = current === undefined ? 1 : target === undefined ? -1 : compareBytes(current.key, target.key);
    const { key } = order <= 0 ? current! : target!;
    if (previous !== undefined && compareBytes(previous, key) >= 0) {
      throw new Error("the server returned keys out of order; export them to a file, and use that instead");
    }
    previous = key;

    yield { key, current: order <= 0 ? current : undefined, target: order >= 0 ? target : undefined };
    if (order <= 0) current = (await currents.next()).value;
    if (order >= 0) target = (await targets.next()).value;
  }
}

/**
 * Returns whether a key differs in its existence, its value or in having a lease. Lease IDs and revisions do not count.
 * Neither does the lease if one side, such as a YAML map, has only keys and values.
 */
export function differs({ current, target }: KeyChange): boolean {
  if (current === undefined || target === undefined) return current !== target;
  if (compareBytes(current.value, target.value) !== 0) return true;
  return statesLease(current) && statesLease(target) && (current.lease === 0n) !== (target.lease === 0n);
}

function statesLease({ lease, modRevision }: KeyRecord): boolean {
  return lease !== 0n || modRevision > 0;
}

/** Returns the kind of write that turns `current` into `target`. */
export function actionOf({ current, target }: KeyChange): "create" | "update" | "delete" {
  return current === undefined ? "create" : target === undefined ? "delete" : "update";
}

function iteratorOf(side: SortedRecords): AsyncIterator<KeyRecord, undefined> | Iterator<KeyRecord, undefined> {
  return Symbol.asyncIterator in side ? side[Symbol.asyncIterator]() : side[Symbol.iterator]();
}

/** Counts keys at a past revision, for which the counts in the index's branches do not apply. */
import type { KeyInterval } from "../key-interval.ts";
import type { KeyIndex } from "./key-index.ts";

/**
 * Counts the keys that exist at a revision in the first leaf of an interval, without comparing keys. Also returns the
 * number of keys examined, and the key to resume from if the interval continues.
 */
export function countInLeaf(
  index: KeyIndex,
  interval: KeyInterval,
  revision: number,
): { count: number; examined: number; next: Uint8Array | undefined } {
  const { histories } = index;
  const { leaf, first, end, next } = index.runAt(interval);
  let count = 0;

  for (let position = first; position < end; position++) {
    const slot = leaf.order[position]!;
    if (leaf.modRevision(slot) <= revision) count += leaf.isDead(slot) ? 0 : 1;
    else {
      const at = histories.find(leaf.history(slot), revision);
      if (at >= 0 && histories.markAt(leaf.history(slot), at) % 2 === 0) count++;
    }
  }
  return { count, examined: end - first, next };
}

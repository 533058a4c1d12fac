/**
 * Intervals of keys. A request names one by `key` and `range_end`. An empty `range_end` selects only `key`, a single
 * zero byte selects all keys from `key` on, and any other value selects the keys from `key` up to but excluding
 * `range_end`.
 */
import { successor } from "../../lib/bytes.ts";

/**
 * The keys with `start <= key < end`. Without `end` there is no upper bound. The interval is empty if `end <= start`.
 */
export interface KeyInterval {
  readonly start: Uint8Array;
  readonly end?: Uint8Array | undefined;
}

/** Returns whether a request with this `range_end` names one key only. */
export function isSingleKey(rangeEnd: Uint8Array): boolean {
  return rangeEnd.length === 0;
}

/** Returns the interval that a request's `key` and `range_end` select. The given arrays are not copied. */
export function intervalOf(key: Uint8Array, rangeEnd: Uint8Array): KeyInterval {
  if (isSingleKey(rangeEnd)) return { start: key, end: successor(key) };
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return { start: key };
  return { start: key, end: rangeEnd };
}

/**
 * Intervals of keys, and the three forms in which a request names one by `key` and `range_end`: without an end the key alone,
 * with an end of one zero byte everything from the key on, with any other end the keys below it.
 */
import { successor } from "../../lib/bytes.ts";

/** The keys from `start` to before `end`, without `end` all from `start` on; none when `end` is not above `start`. */
export interface KeyInterval {
  readonly start: Uint8Array;
  readonly end?: Uint8Array | undefined;
}

/** Returns whether a request with this `range_end` names one key only. */
export function isSingleKey(rangeEnd: Uint8Array): boolean {
  return rangeEnd.length === 0;
}

/** Returns the interval that a request names; it refers to the given arrays. */
export function intervalOf(key: Uint8Array, rangeEnd: Uint8Array): KeyInterval {
  if (isSingleKey(rangeEnd)) return { start: key, end: successor(key) };
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return { start: key };
  return { start: key, end: rangeEnd };
}

/**
 * The keys that one watch covers: a single key, or an interval. Keys are represented as `keyString`s, so that they can
 * be used as map keys.
 */
import { keyBytes, keyString } from "../../../lib/key-string.ts";

/** The keys of a watch: the half-open interval [`start`, `end`), or only `start` if `end` equals it. */
export interface WatchedRange {
  readonly start: string;
  /** The first key after the interval: `undefined` for no end, and equal to `start` for a single key. */
  readonly end: string | undefined;
}

/**
 * Returns the range of a watch request, `undefined` when its end is not above its key. An empty key is treated as one
 * zero byte; `rangeEnd` has the three forms that `state/mvcc/key-interval.ts` describes.
 */
export function watchedRangeOf(key: Uint8Array, rangeEnd: Uint8Array): WatchedRange | undefined {
  const start = key.length === 0 ? "\0" : keyString(key);
  if (rangeEnd.length === 0) return { start, end: start };
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return { start, end: undefined };
  const end = keyString(rangeEnd);
  return start < end ? { start, end } : undefined;
}

/** Returns a range in the form that requests use: the inverse of `watchedRangeOf`. */
export function requestedKeysOf(range: WatchedRange): { key: Uint8Array; rangeEnd: Uint8Array } {
  return { key: keyBytes(range.start), rangeEnd: keyBytes(watchesOneKey(range) ? "" : (range.end ?? "\0")) };
}

/** Returns whether the range is a single key. */
export function watchesOneKey(range: WatchedRange): boolean {
  return range.end === range.start;
}

/** Returns whether a key is in the range. */
export function watchesKey({ start, end }: WatchedRange, key: string): boolean {
  return key === start || (key > start && (end === undefined || key < end));
}

/** A set of keys as sorted, disjoint intervals. Adding merges adjacent intervals, and a lookup is a binary search. */
import { compareBytes } from "../../../lib/bytes.ts";
import type { KeyInterval } from "../key-interval.ts";

/** A set of keys, stored as sorted, disjoint intervals. */
export class IntervalSet {
  readonly #intervals: KeyInterval[] = [];

  /** The intervals of the set, disjoint and in order. */
  get intervals(): readonly KeyInterval[] {
    return this.#intervals;
  }

  /**
   * Adds an interval, merging it with any that it overlaps or touches. An empty interval (`end <= start`) is ignored.
   */
  add(interval: KeyInterval): void {
    if (interval.end !== undefined && compareBytes(interval.end, interval.start) <= 0) return;
    const from = this.#firstEndingFrom(interval.start);
    let to = from;
    let { start, end } = interval;
    for (; to < this.#intervals.length; to++) {
      const other = this.#intervals[to]!;
      if (end !== undefined && compareBytes(other.start, end) > 0) break;
      if (compareBytes(other.start, start) < 0) start = other.start;
      end = later(end, other.end);
    }
    this.#intervals.splice(from, to - from, { start, end });
  }

  contains(key: Uint8Array): boolean {
    return this.#holding(key) !== undefined;
  }

  /** Returns whether the set contains the whole interval. For an empty interval, it checks only the start key. */
  covers({ start, end }: KeyInterval): boolean {
    const interval = this.#holding(start);
    if (interval === undefined || interval.end === undefined) return interval !== undefined;
    return end !== undefined && compareBytes(end, interval.end) <= 0;
  }

  #holding(key: Uint8Array): KeyInterval | undefined {
    const interval = this.#intervals[this.#firstEndingFrom(key)];
    if (interval === undefined || compareBytes(interval.start, key) > 0) return undefined;
    // An interval that ends at the key does not contain it. No other interval starts there, because the two would have
    // been merged.
    return interval.end === undefined || compareBytes(key, interval.end) < 0 ? interval : undefined;
  }

  /** Returns the index of the first interval that ends at or after the key. */
  #firstEndingFrom(key: Uint8Array): number {
    let low = 0;
    let high = this.#intervals.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const { end } = this.#intervals[middle]!;
      if (end !== undefined && compareBytes(end, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function later(a: Uint8Array | undefined, b: Uint8Array | undefined): Uint8Array | undefined {
  if (a === undefined || b === undefined) return undefined;
  return compareBytes(a, b) > 0 ? a : b;
}

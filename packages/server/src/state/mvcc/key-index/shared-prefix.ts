/**
 * Searching without reading again what keys share: with keys like `/registry/pods/…` that is most of their bytes. On the way down
 * the index a `SharedPrefix` keeps how much of the searched key is settled; within a node, whose keys have still more in common,
 * heads distinguish what follows.
 */

/**
 * The state of one search. A key between two bounds starts with the prefix that both share with the searched key, so
 * comparisons can skip those bytes. Initially both bounds are unknown and share nothing.
 */
export class SharedPrefix {
  /** Bytes the searched key is known to share with the lower end of the interval left. */
  low = 0;
  /** Bytes it is known to share with the upper end. */
  high = 0;

  raiseLow(bytes: number): void {
    if (bytes > this.low) this.low = bytes;
  }

  raiseHigh(bytes: number): void {
    if (bytes > this.high) this.high = bytes;
  }

  /** Bytes that the searched key shares with everything in the interval. */
  get both(): number {
    return this.low < this.high ? this.low : this.high;
  }
}

/**
 * Returns the head of a key that ends at `end`: the four bytes from `start` on as a number, `start` being behind what all keys of the
 * node have in common. Nodes search their heads, which stand side by side in memory, and look at whole keys only where heads are
 * equal: a node costs a few cache lines instead of one or two per comparison.
 *
 * A key that ends early is padded with zeros, so different heads are in the order of their keys, and equal ones say nothing.
 */
export function headOf(bytes: Uint8Array, start: number, end: number): number {
  if (start + 4 <= end) {
    return ((bytes[start]! << 24) | (bytes[start + 1]! << 16) | (bytes[start + 2]! << 8) | bytes[start + 3]!) >>> 0;
  }
  let head = 0;
  for (let i = 0; i < 4; i++) head = head * 256 + (start + i < end ? bytes[start + i]! : 0);
  return head;
}

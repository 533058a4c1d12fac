/**
 * Speeds up key searches by skipping shared prefixes, which are most of the bytes in keys like `/registry/pods/…`.
 * During the descent through the tree, a `SharedPrefix` tracks how much of the searched key has already matched. The
 * keys within one node share an even longer prefix, so a node compares only the four bytes after that prefix (the key's
 * head) where it can.
 */

/**
 * Tracks, during one key search, how many leading bytes the searched key shares with the lower and the upper bound.
 * Every key between the bounds starts with the shorter of these prefixes, so comparisons can skip those bytes. Both
 * lengths start at 0.
 */
export class SharedPrefix {
  /**
   * The number of leading bytes that the search key is known to share with the lower bound of the remaining interval.
   */
  low = 0;
  /**
   * The number of leading bytes that the search key is known to share with the upper bound of the remaining interval.
   */
  high = 0;

  raiseLow(bytes: number): void {
    if (bytes > this.low) this.low = bytes;
  }

  raiseHigh(bytes: number): void {
    if (bytes > this.high) this.high = bytes;
  }

  /** The number of leading bytes that the search key is known to share with every key in the remaining interval. */
  get both(): number {
    return this.low < this.high ? this.low : this.high;
  }
}

/**
 * Returns the head of a key that ends at `end`: the four bytes from `start` as a number, where `start` is after the
 * node's common prefix. Nodes search their heads, which are contiguous in memory, and compare whole keys only where
 * heads are equal. A node thus costs a few cache lines, instead of one or two per comparison.
 *
 * A shorter key is padded with zeros, so different heads are ordered like their keys, and equal heads decide nothing.
 */
export function headOf(bytes: Uint8Array, start: number, end: number): number {
  if (start + 4 <= end) {
    return ((bytes[start]! << 24) | (bytes[start + 1]! << 16) | (bytes[start + 2]! << 8) | bytes[start + 3]!) >>> 0;
  }
  let head = 0;
  for (let i = 0; i < 4; i++) head = head * 256 + (start + i < end ? bytes[start + i]! : 0);
  return head;
}

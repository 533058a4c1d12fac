/**
 * Finds the longest prefix, among a fixed set, with which a key begins. This runs for every put, so for speed the
 * prefixes are stored in one byte array, and the binary search skips the bytes that the key is known to share with both
 * bounds of the search.
 */
import { assert } from "../../lib/assert.ts";
import { compareBytes, joined } from "../../lib/bytes.ts";

/** An immutable set of prefixes, which are identified by their positions. */
export class PrefixTable {
  readonly #bytes: Uint8Array;
  /** The offset in `#bytes` at which each prefix starts, followed by the offset at which the last prefix ends. */
  readonly #starts: Int32Array;
  readonly #parents: Int32Array;

  /** Takes distinct prefixes in ascending order. */
  constructor(prefixes: readonly Uint8Array[]) {
    this.#bytes = joined(prefixes);
    this.#starts = new Int32Array(prefixes.length + 1);
    this.#parents = new Int32Array(prefixes.length);
    for (const [at, prefix] of prefixes.entries()) {
      assert(at === 0 || compareBytes(prefixes[at - 1]!, prefix) < 0, "prefixes are distinct and ascending");
      this.#starts[at + 1] = this.#starts[at]! + prefix.length;
      this.#parents[at] = this.#longestAmong(prefix, at);
    }
  }

  /** Returns the position of the longest prefix in the table with which `key` begins, or -1 if there is none. */
  longestOf(key: Uint8Array): number {
    return this.#longestAmong(key, this.#parents.length);
  }

  /**
   * Returns the position of the longest other prefix with which the prefix at `position` begins, or -1 if there is
   * none.
   */
  parentOf(position: number): number {
    return this.#parents[position]!;
  }

  /** Returns the position of the longest prefix of `key` among the first `count` prefixes, or -1 if there is none. */
  #longestAmong(key: Uint8Array, count: number): number {
    const bytes = this.#bytes;
    const starts = this.#starts;
    let low = 0;

    let high = count;
    let sharedBelow = 0;
    let sharedAbove = 0;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const start = starts[middle]!;
      const length = starts[middle + 1]! - start;
      const most = Math.min(length, key.length);
      let shared = Math.min(sharedBelow, sharedAbove);
      while (shared < most && bytes[start + shared] === key[shared]) shared++;

      if (shared === length || (shared < most && bytes[start + shared]! < key[shared]!)) {
        low = middle + 1;
        sharedBelow = shared;
      } else {
        high = middle;
        sharedAbove = shared;
      }
    }

    let found = low - 1;
    while (found >= 0 && starts[found + 1]! - starts[found]! > sharedBelow) found = this.#parents[found]!;
    return found;
  }
}

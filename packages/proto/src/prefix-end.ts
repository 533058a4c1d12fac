/** Converts a key prefix to the range end of a request, for the server and all clients. */
import { compareBytes } from "./bytes.ts";

/**
 * Returns the first key after all keys with a prefix. If there is none, returns a single zero byte, which means no
 * upper bound.
 */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  let length = prefix.length;
  while (length > 0 && prefix[length - 1] === 0xff) length--;
  if (length === 0) return Uint8Array.of(0);
  // Copy with the constructor, because `slice` on a Buffer returns a view instead of a copy.
  const end = new Uint8Array(prefix.subarray(0, length));
  end[length - 1]!++;
  return end;
}

/** Returns the `key` and `rangeEnd` with which a request selects all keys that have a prefix. */
export function keysBelow(prefix: Uint8Array): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  return { key: prefix.length === 0 ? Uint8Array.of(0) : prefix, rangeEnd: prefixEnd(prefix) };
}

/** Returns whether a range end means that there is no upper bound. */
export function isOpenEnd(rangeEnd: Uint8Array): boolean {
  return rangeEnd.length === 1 && rangeEnd[0] === 0;
}

/** Returns whether a key sorts before a range end, which must not be empty. */
export function isBefore(key: Uint8Array, rangeEnd: Uint8Array): boolean {
  return isOpenEnd(rangeEnd) || compareBytes(key, rangeEnd) < 0;
}

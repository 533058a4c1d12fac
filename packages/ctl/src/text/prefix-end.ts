/** Finds where the keys of a prefix end. */

/** Returns the first key behind all that begin with a prefix; a zero byte, which is no end, where there is none. */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  for (let last = prefix.length - 1; last >= 0; last--) {
    if (prefix[last]! === 0xff) continue;
    const end = new Uint8Array(prefix.subarray(0, last + 1));
    end[last]!++;
    return end;
  }
  return new Uint8Array(1);
}

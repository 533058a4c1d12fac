/** Derives unique keys from names that may be longer than a store's maximum key size. */

const numberBytes = 8;

/**
 * Returns `name` itself if it is shorter than `bytesMax`, or exactly that long and not taken. Otherwise returns its
 * first `bytesMax` bytes, with the last eight replaced by the lowest number for which the key is not taken.
 */
export function shortenedKey(
  name: Uint8Array,
  { bytesMax, isTaken }: { readonly bytesMax: number; isTaken(key: Uint8Array): boolean },
): Uint8Array {
  if (name.length < bytesMax || (name.length === bytesMax && !isTaken(name))) return name;
  const key = new Uint8Array(name.subarray(0, bytesMax));
  const number = new DataView(key.buffer, bytesMax - numberBytes);
  for (let next = 0n; ; next++) {
    number.setBigUint64(0, next);
    if (!isTaken(key)) return key;
  }
}

/**
 * Helpers for byte strings, which sort in etcd's order: unsigned, byte by byte, with a prefix before any longer string.
 * For typical keys, plain loops are faster than any call into native code.
 */

/**
 * Returns a negative number if `a` sorts before `b`, zero if they are equal, and a positive number if `a` sorts after
 * `b`.
 */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = a.length < b.length ? a.length : b.length;
  for (let i = 0; i < length; i++) {
    const difference = a[i]! - b[i]!;
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** Returns whether `a` and `b` hold the same bytes. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

export { joined, successor } from "@etcd-ts/proto";

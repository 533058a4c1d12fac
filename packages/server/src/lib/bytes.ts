/**
 * Helpers for byte strings, which sort in etcd's order: unsigned, byte by byte, with a prefix before any longer string.
 * For typical keys, plain loops are faster than any call into native code.
 */

/** Returns whether `a` and `b` hold the same bytes. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

export { compareBytes, joined, successor } from "@etcd-ts/proto";

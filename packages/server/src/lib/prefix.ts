/** Matches key prefixes, converts them to ranges, and quotes them for messages. */
import { decodeStrictText, keysBelow } from "@etcd-ts/proto";

/** Returns whether `bytes` begins with `prefix`. */
export function hasPrefix(bytes: Uint8Array, prefix: Uint8Array): boolean {
  if (prefix.length > bytes.length) return false;
  // Compare from the end, because the keys that are compared usually share their first bytes.
  for (let at = prefix.length - 1; at >= 0; at--) if (bytes[at] !== prefix[at]) return false;
  return true;
}

/** Returns the range of the keys that begin with a prefix; `end` is undefined if no key sorts after them. */
export function prefixRange(prefix: Uint8Array): { start: Uint8Array; end: Uint8Array | undefined } {
  const { key: start, rangeEnd } = keysBelow(prefix);
  return { start, end: rangeEnd.at(-1) === 0 ? undefined : rangeEnd };
}

/**
 * Returns a key in double quotes, for messages. If it is not UTF-8, `"`, `\` and bytes outside printable ASCII are
 * written as `\xNN`.
 */
export function quoteKey(key: Uint8Array): string {
  try {
    return JSON.stringify(decodeStrictText(key));
  } catch {
    const isPlain = (byte: number) => byte >= 0x20 && byte < 0x7f && byte !== 0x22 && byte !== 0x5c;
    const escaped = (byte: number) => `\\x${byte.toString(16).padStart(2, "0")}`;
    return `"${Array.from(key, (byte) => (isPlain(byte) ? String.fromCharCode(byte) : escaped(byte))).join("")}"`;
  }
}

/** Encodes JSON strings as Go does, with shortcuts for texts that need no escaping. */
import { quoteJson } from "@etcd-ts/proto";

// biome-ignore lint/suspicious/noControlCharactersInRegex: these are the characters JSON must escape.
const needsEscape = /["\\\u0000-\u001f<>&\u2028\u2029\ud800-\udfff]/;

/** Matches a text of only printable ASCII characters that neither JSON nor Go escapes. */
const plain = /^[ !#-%'-;=?-[\]-~]*$/;

/** Returns whether a text is ASCII and needs no escaping in JSON. */
export function isPlain(text: string): boolean {
  return plain.test(text);
}

/** Quotes a text as Go's JSON encoder does, with the characters that are unsafe in HTML escaped. */
export function quote(text: string): string {
  return needsEscape.test(text) ? quoteJson(text) : `"${text}"`;
}

/** Quotes a text as a JSON string. If `isKnownPlain` is set, skips the scan for characters that need escaping. */
export function quoteKnown(text: string, isKnownPlain: boolean): string {
  return isKnownPlain ? `"${text}"` : quote(text);
}

/**
 * Keys and values as byte strings: one character, U+0000 to U+00FF, for each byte. Such strings sort as etcd's keys do,
 * can be joined with `+` and used as `Map` keys, and convert to and from base64 with `btoa` and `atob`.
 */

import { binaryText as fromArray, strictText, binaryBytes as toArray } from "@etcd-ts/data";
import { encodeText, prefixEnd } from "@etcd-ts/proto";

/** A string with one character per byte. */
export type ByteString = string;

/** Returns the UTF-8 encoding of a text. */
export function utf8Bytes(text: string): ByteString {
  return fromArray(encodeText(text));
}

/** Decodes bytes as UTF-8; undefined if they are invalid. */
export function utf8Text(bytes: ByteString): string | undefined {
  return strictText(toArray(bytes));
}

/**
 * Returns the range end of a prefix: the first key after all keys with it, or a single zero byte if there is no such
 * key.
 */
export function endOfPrefix(prefix: ByteString): ByteString {
  return fromArray(prefixEnd(toArray(prefix)));
}

/** Returns the `key` and `rangeEnd` with which a v3 request selects all keys that begin with a prefix. */
export function prefixRange(prefix: ByteString): { readonly key: ByteString; readonly rangeEnd: ByteString } {
  return { key: prefix === "" ? "\0" : prefix, rangeEnd: endOfPrefix(prefix) };
}

export { fromArray, toArray };

/** Substring search in key names. It reads only the index, in steps short enough not to delay other requests. */
import { successor } from "../../lib/bytes.ts";
import { prefixRange } from "../../lib/prefix.ts";
import type { MvccStore } from "../../state/mvcc/index.ts";

const examinedMax = 5_000;
const foundMax = 200;

/** The parameters of one step of a substring search among the keys with a prefix. */
export interface KeySearch {
  readonly prefix: Uint8Array;
  readonly text: Uint8Array;
  /** The key to resume after: the `next` of the previous step's result, or undefined for the first step. */
  readonly after: Uint8Array | undefined;
}

/** The keys that one step of a search found, in key order. */
export interface KeySearchResult {
  readonly keys: readonly Uint8Array[];
  /** The last key examined, without the prefix; undefined if the search is complete. */
  readonly next: Uint8Array | undefined;
}

/** Returns the next keys that contain the text, ignoring ASCII case. */
export function searchKeys(store: MvccStore, { prefix, text, after }: KeySearch): KeySearchResult {
  const start = after === undefined ? prefix : successor(Uint8Array.from([...prefix, ...after]));
  const range = { start, end: prefixRange(prefix).end };
  const wanted = text.map(lowerCase);
  const keys: Uint8Array[] = [];
  for (let rank = 0; ; rank++) {
    const key = store.keyAt(range, rank);
    if (key === undefined) return { keys, next: undefined };
    if (contains(key, wanted)) keys.push(key);
    if (keys.length === foundMax || rank + 1 === examinedMax) return { keys, next: key.subarray(prefix.length) };
  }
}

function contains(key: Uint8Array, wanted: Uint8Array): boolean {
  for (let at = 0; at + wanted.length <= key.length; at++) {
    let matched = 0;
    while (matched < wanted.length && lowerCase(key[at + matched]!) === wanted[matched]) matched++;
    if (matched === wanted.length) return true;
  }
  return false;
}

function lowerCase(byte: number): number {
  return byte >= 0x41 && byte <= 0x5a ? byte + 0x20 : byte;
}

/**
 * Removes the values from the JSON record of a v2 event, so that loading the history need not decode and parse them.
 * They can total gigabytes.
 */
import { encodeText } from "@etcd-ts/proto";
import { equalBytes, joined } from "../../lib/bytes.ts";

const quote = 0x22;
const backslash = 0x5c;
const valueField = encodeText('"value":');

/**
 * Returns a copy of the JSON in which the string in every `value` field is replaced by an empty string. Damage outside
 * these strings is copied unchanged.
 */
export function withEmptyValues(json: Uint8Array): Uint8Array {
  const kept: Uint8Array[] = [];
  let keptFrom = 0;

  for (let open = json.indexOf(quote); open >= 0; ) {
    const close = closingQuote(json, open);
    if (close < 0) break;

    if (equalBytes(json.subarray(Math.max(0, open - valueField.length), open), valueField)) {
      kept.push(json.subarray(keptFrom, open + 1));
      keptFrom = close;
    }
    open = json.indexOf(quote, close + 1);
  }

  return joined([...kept, json.subarray(keptFrom)]);
}

/** Returns the position of the quote that ends the string which starts at `open`, or -1. */
function closingQuote(json: Uint8Array, open: number): number {
  for (let at = json.indexOf(quote, open + 1); at >= 0; at = json.indexOf(quote, at + 1)) {
    let backslashes = 0;
    while (json[at - 1 - backslashes] === backslash) backslashes++;
    if (backslashes % 2 === 0) return at;
  }
  return -1;
}

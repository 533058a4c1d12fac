/** Escapes keys and values, so that printing them cannot send control sequences to a terminal. */
import { controlCharacters, strictText } from "@etcd-ts/data";
import { goQuote } from "./go-quote.ts";

/**
 * Returns the bytes as plain text if they are valid UTF-8 without control characters, and otherwise as a quoted,
 * escaped string. With `isMultiline`, plain text may contain tabs and line feeds.
 */
export function terminalText(bytes: Uint8Array, { isMultiline = false } = {}): string {
  const text = strictText(bytes);
  if (text === undefined || text.search(controlCharacters) >= 0) return goQuote(bytes);
  return isMultiline || !/[\n\t]/.test(text) ? text : goQuote(bytes);
}

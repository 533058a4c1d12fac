/** Keys and values in a form that cannot control a terminal. */
import { controlCharacters, strictText } from "@etcd-ts/data";
import { goQuote } from "./go-quote.ts";

/** Returns harmless text unchanged, and anything else quoted and escaped. `isMultiline` counts tabs and line feeds as harmless. */
export function terminalText(bytes: Uint8Array, { isMultiline = false } = {}): string {
  const text = strictText(bytes);
  if (text === undefined || text.search(controlCharacters) >= 0) return goQuote(bytes);
  return isMultiline || !/[\n\t]/.test(text) ? text : goQuote(bytes);
}

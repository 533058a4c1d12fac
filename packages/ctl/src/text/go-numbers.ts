/** Parses integers and booleans, with the error messages of Go's `strconv`. */
import { type IntegerKind, readGoBoolean, readGoInteger } from "@etcd-ts/proto";
import { goQuote } from "./go-quote.ts";

/** The result of parsing a text: the value, or Go's error message if the text is invalid. */
export type Read<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: string };

/** Parses an integer, signed or unsigned. */
export function parseInteger(text: string, kind: IntegerKind): Read<bigint> {
  const value = readGoInteger(text, kind);
  if (typeof value === "bigint") return { ok: true, value };
  return { ok: false, error: `strconv.${kind.signed ? "ParseInt" : "ParseUint"}: parsing ${goQuote(text)}: ${value}` };
}

/** Parses a boolean with the spellings that Go accepts. */
export function parseBoolean(text: string): Read<boolean> {
  const value = readGoBoolean(text);
  if (value !== undefined) return { ok: true, value };
  return { ok: false, error: `strconv.ParseBool: parsing ${goQuote(text)}: invalid syntax` };
}

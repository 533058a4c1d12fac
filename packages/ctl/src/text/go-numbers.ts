/** Parses integers as Go's `strconv` does, with the same error messages. */
import { goQuote } from "./go-quote.ts";

/** The result of parsing a text: the value, or Go's error message if the text is invalid. */
export type Read<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: string };

const digitsOf: Readonly<Record<number, RegExp>> = { 2: /^[01]+$/, 8: /^[0-7]+$/, 10: /^\d+$/, 16: /^[\da-f]+$/i };
const prefixes: Readonly<Record<string, number>> = { "0x": 16, "0o": 8, "0b": 2 };

/** The syntax and the range of an integer type. */
export interface IntegerKind {
  /**
   * The radix. With 0, the prefix selects the radix (`0x1f`, `0o17`, `017`, `0b11`), and underscores between digits are
   * allowed.
   */
  readonly base: 0 | 10 | 16;
  readonly signed: boolean;
}

/** Parses a 64-bit integer, signed or unsigned. */
export function parseInteger(text: string, { base, signed }: IntegerKind): Read<bigint> {
  const call = signed ? "ParseInt" : "ParseUint";
  const refuse = (why: string): Read<bigint> => ({
    ok: false,
    error: `strconv.${call}: parsing ${goQuote(text)}: ${why}`,
  });

  const sign = signed && text.startsWith("-") ? -1n : 1n;
  let digits = signed && /^[+-]/.test(text) ? text.slice(1) : text;
  let actual: number = base;
  if (base === 0) {
    const prefix = prefixes[digits.slice(0, 2).toLowerCase()];
    actual = prefix ?? (/^0./.test(digits) ? 8 : 10);
    const isSpaced = /^(0[xob]_?)?[\da-f]+(_[\da-f]+)*$/i.test(digits);
    digits = (isSpaced ? digits.replaceAll("_", "") : digits).slice(prefix === undefined ? 0 : 2);
  }

  if (!digitsOf[actual]!.test(digits)) return refuse("invalid syntax");
  const size = BigInt(`${{ 2: "0b", 8: "0o", 10: "", 16: "0x" }[actual]}${digits}`);
  const most = signed ? (sign < 0n ? 2n ** 63n : 2n ** 63n - 1n) : 2n ** 64n - 1n;
  return size > most ? refuse("value out of range") : { ok: true, value: sign * size };
}

/**
 * Converts a bigint to a `number`, clamped to the safe integer range. Real revisions, TTLs and limits are far inside
 * that range.
 */
export function clampInteger(value: bigint): number {
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, Number(value)));
}

/** Parses a boolean with the spellings that Go accepts. */
export function parseBoolean(text: string): Read<boolean> {
  if (/^(1|t|T|true|TRUE|True)$/.test(text)) return { ok: true, value: true };
  if (/^(0|f|F|false|FALSE|False)$/.test(text)) return { ok: true, value: false };
  return { ok: false, error: `strconv.ParseBool: parsing ${goQuote(text)}: invalid syntax` };
}

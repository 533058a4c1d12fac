/**
 * Quotes strings as Go's `%q` does, and unquotes them as `strconv.Unquote` does. Source: the documentation of
 * `strconv`.
 */
import { joined } from "@etcd-ts/proto";
import { bytesOf, runesOf, textOf } from "./bytes-text.ts";

const named: Readonly<Record<string, string>> = {
  "\u0007": "\\a",
  "\b": "\\b",
  "\f": "\\f",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\v": "\\v",
  "\\": "\\\\",
  '"': '\\"',
};
const printableClasses = String.raw`\p{L}\p{M}\p{N}\p{P}\p{S} `;
let printable: RegExp | undefined;

/** Returns whether Go prints a character unescaped: a letter, mark, number, punctuation, symbol or the ASCII space. */
function isPrintable(rune: string): boolean {
  // V8 would look up these classes for a literal whenever it parses the file, which takes half a millisecond.
  printable ??= new RegExp(`^[${printableClasses}]$`, "u");
  return printable.test(rune);
}

/** Returns a string or bytes as a double-quoted Go string literal, with all non-printable characters escaped. */
export function goQuote(value: string | Uint8Array): string {
  const bytes = typeof value === "string" ? bytesOf(value) : value;
  let text = '"';
  for (const { rune, at } of runesOf(bytes)) {
    if (rune === undefined) text += `\\x${hex(bytes[at]!, 2)}`;
    else text += named[rune] ?? (isPrintable(rune) ? rune : escapeRune(rune.codePointAt(0)!));
  }
  return `${text}"`;
}

function escapeRune(code: number): string {
  if (code < 0x20 || code === 0x7f) return `\\x${hex(code, 2)}`;
  return code > 0xffff ? `\\U${hex(code, 8)}` : `\\u${hex(code, 4)}`;
}

function hex(value: number, digits: number): string {
  return value.toString(16).padStart(digits, "0");
}

const letters: Readonly<Record<string, number>> = {
  a: 7,
  b: 8,
  f: 12,
  n: 10,
  r: 13,
  t: 9,
  v: 11,
  "\\": 92,
  '"': 34,
};
const escapeOrText =
  /\\(?:x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|([0-7]{3})|([abfnrtv\\"]))|([^\\"\n]+)/y;

/** A quoted string at the start of a text: its value, and the rest after the closing quote. */
export interface Unquoted {
  readonly text: string;
  readonly rest: string;
}

/**
 * Parses the double-quoted or backquoted string at the start of `input`. Returns undefined if Go would reject the
 * string.
 */
export function readQuoted(input: string): Unquoted | undefined {
  if (input.startsWith("`")) {
    const end = input.indexOf("`", 1);
    return end < 0 ? undefined : { text: input.slice(1, end).replaceAll("\r", ""), rest: input.slice(end + 1) };
  }

  if (!input.startsWith('"')) return undefined;
  const parts: Uint8Array[] = [];
  let at = 1;
  while (input[at] !== '"') {
    escapeOrText.lastIndex = at;
    const match = escapeOrText.exec(input);
    if (match === null) return undefined;

    const [whole, byte, short, long, octal, letter, plain] = match;
    const code = Number.parseInt(short ?? long ?? "", 16);
    if (plain !== undefined) parts.push(bytesOf(plain));
    else if (byte !== undefined) parts.push(Uint8Array.of(Number.parseInt(byte, 16)));
    else if (letter !== undefined) parts.push(Uint8Array.of(letters[letter]!));
    else if (octal !== undefined && Number.parseInt(octal, 8) < 256)
      parts.push(Uint8Array.of(Number.parseInt(octal, 8)));
    else if (code <= 0x10ffff && (code < 0xd800 || code > 0xdfff)) parts.push(bytesOf(String.fromCodePoint(code)));
    else return undefined;

    at += whole.length;
  }

  return { text: textOf(joined(parts)), rest: input.slice(at + 1) };
}

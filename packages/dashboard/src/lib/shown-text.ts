/**
 * Converts bytes to text that is readable, typeable and unambiguous. Invisible and bidirectional control characters,
 * invalid UTF-8 and the backslash are escaped as in source code: `\n`, `\x00`, `\u{202e}`. Different keys therefore
 * have different texts.
 */
import { type ByteString, utf8Bytes, utf8Text } from "./byte-string.ts";

/** Matches a run of well-formed UTF-8 (RFC 3629, section 4), or one invalid byte. */
const runs =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: these are bytes
  /(?:[\x00-\x7f]|[\xc2-\xdf][\x80-\xbf]|\xe0[\xa0-\xbf][\x80-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]{2}|\xed[\x80-\x9f][\x80-\xbf]|\xf0[\x90-\xbf][\x80-\xbf]{2}|[\xf1-\xf3][\x80-\xbf]{3}|\xf4[\x80-\x8f][\x80-\xbf]{2})+|[\s\S]/g;
/** Matches printable ASCII without a backslash, which needs no escaping. Most keys take this fast path. */
const plain = /^[ -[\]-~]*$/;
const hidden = /[\p{C}\p{Zl}\p{Zp}\\]|(?! )\p{Zs}/gu;
const hiddenInLines = /(?![\n\t])[\p{Cc}\u202a-\u202e\u2066-\u2069\u2028\u2029]/gu;
const escapes = /(\\(?:[\\nrt]|x[0-9a-f]{2}|u\{[0-9a-f]{1,5}\}|u\{10[0-9a-f]{4}\}))/i;
const short: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t", "\\": "\\\\" };

/** Returns bytes as unambiguous, readable text, which `bytesOfShown` parses. */
export function shownText(bytes: ByteString): string {
  return plain.test(bytes) ? bytes : written(bytes, hidden);
}

/**
 * Returns bytes as lines of text, escaping only invalid UTF-8, control and bidirectional characters. It cannot be
 * parsed back.
 */
export function shownLines(bytes: ByteString): string {
  return written(bytes, hiddenInLines);
}

/** Parses the output of `shownText` into bytes. A backslash that starts no escape is a literal. */
export function bytesOfShown(text: string): ByteString {
  return text
    .split(escapes)
    .map((part, at) => (at % 2 === 0 ? utf8Bytes(part) : bytesOfEscape(part)))
    .join("");
}

function written(bytes: ByteString, unreadable: RegExp): string {
  return bytes.replace(runs, (run) => {
    const text = utf8Text(run);
    return text === undefined ? hexEscape(run) : text.replace(unreadable, escapeOf);
  });
}

function escapeOf(character: string): string {
  const code = character.codePointAt(0)!;
  return short[character] ?? (code < 0x80 ? hexEscape(character) : `\\u{${code.toString(16)}}`);
}

function hexEscape(byte: string): string {
  return `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`;
}

function bytesOfEscape(escaped: string): ByteString {
  const kind = escaped[1]!.toLowerCase();
  if (kind === "x") return String.fromCharCode(Number.parseInt(escaped.slice(2), 16));
  if (kind === "u") return utf8Bytes(String.fromCodePoint(Number.parseInt(escaped.slice(3, -1), 16)));
  return Object.keys(short).find((character) => short[character] === escaped.toLowerCase()) ?? escaped;
}

/**
 * Converts between keys and values, which are bytes, and arguments, which are strings. Invalid UTF-8 bytes are
 * represented by the lone surrogates U+DC80 to U+DCFF, which valid text never contains, so nothing is lost between the
 * command line and the server.
 */
import { decodeStrictText, encodeText } from "@etcd-ts/proto";

const loneByte = /[\udc80-\udcff]/;

/** Converts bytes to a string losslessly. `bytesOf` is the inverse. */
export function textOf(bytes: Uint8Array): string {
  try {
    return decodeStrictText(bytes);
  } catch {
    let text = "";
    for (const { rune, size, at } of runesOf(bytes)) {
      text +=
        rune === undefined ? String.fromCharCode(0xdc00 + bytes[at]!) : decodeStrictText(bytes.subarray(at, at + size));
    }
    return text;
  }
}

/** Encodes a text as UTF-8, and restores the invalid bytes that `textOf` preserved. */
export function bytesOf(text: string): Uint8Array {
  if (!loneByte.test(text)) return encodeText(text);
  const parts: number[] = [];
  for (const char of text) {
    const code = char.charCodeAt(0);
    if (char.length === 1 && code >= 0xdc80 && code <= 0xdcff) parts.push(code - 0xdc00);
    else for (const byte of encodeText(char)) parts.push(byte);
  }
  return Uint8Array.from(parts);
}

/** Returns whether a string from `textOf` stands for valid UTF-8, that is, whether it contains no escaped bytes. */
export function isUtf8(text: string): boolean {
  return !/\p{Surrogate}/u.test(text);
}

/** One UTF-8 character, or one invalid byte, for which `rune` is undefined. */
export interface Rune {
  readonly rune: string | undefined;
  readonly at: number;
  readonly size: number;
}

/** Splits bytes into characters as Go does, with one result for each invalid byte. */
export function* runesOf(bytes: Uint8Array): Generator<Rune> {
  for (let at = 0; at < bytes.length; ) {
    const first = bytes[at]!;
    const size = first < 0x80 ? 1 : first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
    const rune = first < 0x80 ? String.fromCharCode(first) : decodeOne(bytes.subarray(at, at + size));
    yield { rune, at, size: rune === undefined ? 1 : size };
    at += rune === undefined ? 1 : size;
  }
}

function decodeOne(bytes: Uint8Array): string | undefined {
  try {
    const text = decodeStrictText(bytes);
    return text.length > 0 && [...text].length === 1 ? text : undefined;
  } catch {
    return undefined;
  }
}

/** Turns keys, which may hold any bytes, into text for the audit log. */
import { decodeStrictText } from "@etcd-ts/proto";
import { keyString } from "../../lib/key-string.ts";

/** Maximum number of bytes of a key that are logged, so that one request cannot write megabytes to the log. */
const keyBytesMax = 4_096;
const backslash = 0x5c;

/**
 * Returns a key as text. Valid UTF-8 stays as it is, except that a backslash is doubled. Control characters, line
 * separators and invalid bytes become `\xNN`. Different keys have different texts, unless they were cut off; such a
 * text ends with `\...`.
 */
export function keyText(key: Uint8Array): string {
  if (key.length <= keyBytesMax && isPlain(key)) return keyString(key);

  const length = Math.min(key.length, keyBytesMax);
  let text = "";
  for (let at = 0; at < length; ) {
    const byte = key[at]!;
    const character = byte >= 0x80 ? characterAt(key, at) : undefined;
    if (byte >= 0x20 && byte < 0x7f) text += byte === backslash ? "\\\\" : String.fromCharCode(byte);
    else text += character ?? `\\x${byte.toString(16).padStart(2, "0")}`;
    at += character === undefined ? 1 : sequenceLength(byte);
  }

  return length < key.length ? `${text}\\...` : text;
}

function isPlain(key: Uint8Array): boolean {
  for (let at = 0; at < key.length; at++)
    if (key[at]! < 0x20 || key[at]! >= 0x7f || key[at] === backslash) return false;
  return true;
}

function sequenceLength(first: number): number {
  return first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
}

/** Returns the character that starts at `at`, unless it is invalid, a control character or a line separator. */
function characterAt(key: Uint8Array, at: number): string | undefined {
  const first = key[at]!;
  const end = at + sequenceLength(first);
  if (first < 0xc2 || first > 0xf4 || end > key.length) return undefined;

  // Check the continuation bytes before decoding, because an exception from the decoder costs microseconds.
  for (let next = at + 1; next < end; next++) if ((key[next]! & 0xc0) !== 0x80) return undefined;

  try {
    const character = decodeStrictText(key.subarray(at, end));
    return /[\u0080-\u009f\u2028\u2029]/.test(character) ? undefined : character;
  } catch {
    return undefined;
  }
}

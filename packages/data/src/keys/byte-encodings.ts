/** Converts between bytes and their two encodings in a file: UTF-8 text and Base64. */
import { binaryBytes, binaryText } from "@etcd-ts/proto";
import { strictText } from "../lines/index.ts";

export { binaryBytes, binaryText };

const encoder = new TextEncoder();
const controlCharacter = /[^\P{Cc}\t\n\r]/u;
const slabBytes = 64 * 1024;

let slab = new Uint8Array(0);

/**
 * Returns the bytes as text, or undefined if they are not UTF-8 or have control characters other than tabs and line
 * ends.
 */
export function readableText(bytes: Uint8Array): string | undefined {
  // Most binary values contain a zero byte. This check rejects them without the cost of the exception that UTF-8
  // decoding would throw.
  if (bytes.includes(0)) return undefined;

  const text = strictText(bytes);
  return text === undefined || controlCharacter.test(text) ? undefined : text;
}

/** Encodes text as UTF-8. Short results share a buffer, because allocating a buffer costs more than encoding. */
export function encodeText(text: string): Uint8Array {
  const bytesMax = 3 * text.length;
  if (bytesMax > slabBytes / 8) return encoder.encode(text);

  if (bytesMax > slab.length) slab = new Uint8Array(slabBytes);
  const { written } = encoder.encodeInto(text, slab);
  const bytes = slab.subarray(0, written);
  slab = slab.subarray(written);
  return bytes;
}

/** Returns standard Base64, with padding. */
export function encodeBase64(bytes: Uint8Array): string {
  return btoa(binaryText(bytes));
}

/** Decodes standard Base64, with optional padding and white space. Returns undefined for any other text. */
export function decodeBase64(text: string): Uint8Array | undefined {
  try {
    return binaryBytes(atob(text));
  } catch {
    return undefined;
  }
}

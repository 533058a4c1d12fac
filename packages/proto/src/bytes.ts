/** Builds keys and other byte strings, for the server and all clients. */

const callArgumentsMax = 8_192;

/** Returns the smallest byte string that sorts after `bytes`: a copy with a zero byte appended. */
export function successor(bytes: Uint8Array): Uint8Array {
  const next = new Uint8Array(bytes.length + 1);
  next.set(bytes);
  return next;
}

/** Concatenates the parts into a new array. */
export function joined(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((size, part) => size + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** Compares two keys byte by byte, which is the server's sort order. Negative means that `left` is first. */
export function compareBytes(left: Uint8Array, right: Uint8Array): number {
  const length = left.length < right.length ? left.length : right.length;
  for (let i = 0; i < length; i++) {
    const difference = left[i]! - right[i]!;
    if (difference !== 0) return difference;
  }
  return left.length - right.length;
}

/** Returns a binary string, with one character for each byte. Binary strings sort in the same order as their bytes. */
export function binaryText(bytes: Uint8Array): string {
  let binary = "";
  for (let at = 0; at < bytes.length; at += callArgumentsMax) {
    binary += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + callArgumentsMax));
  }
  return binary;
}

/** Returns the bytes of a binary string, in a new array. */
export function binaryBytes(binary: string): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(binary.length);
  for (let at = 0; at < bytes.length; at++) bytes[at] = binary.charCodeAt(at);
  return bytes;
}

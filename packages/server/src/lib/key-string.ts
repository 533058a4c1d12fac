/**
 * Keys as strings: one character from U+0000 to U+00FF for each byte. Such strings can be looked up in a `Map`, take
 * one byte a character in V8, and compare with `<` exactly as etcd orders the bytes. They are never shown or decoded as
 * text.
 */

/**
 * Maximum bytes per call of `String.fromCharCode`. Each byte is one argument, and the stack size limits the number of
 * arguments.
 */
const chunkBytes = 4096;

/** Returns a string with one character per byte. It keeps no reference to the array. */
export function keyString(bytes: Uint8Array): string {
  if (bytes.length <= chunkBytes) return String.fromCharCode.apply(null, bytes as unknown as number[]);
  let text = "";
  for (let at = 0; at < bytes.length; at += chunkBytes) text += keyString(bytes.subarray(at, at + chunkBytes));
  return text;
}

/** Returns the bytes of a string made by `keyString`, in a new array. */
export function keyBytes(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

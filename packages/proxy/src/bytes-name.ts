/** Turns bytes into keys for a `Map`. */

/** Number of bytes passed to one `String.fromCharCode` call, far below the engine's limit on arguments. */
const chunkBytes = 4_096;

/** Returns a string with one character per byte, for bytes of any length. */
export function bytesName(bytes: Uint8Array): string {
  let name = "";
  for (let at = 0; at < bytes.length; at += chunkBytes)
    name += String.fromCharCode(...bytes.subarray(at, at + chunkBytes));
  return name;
}

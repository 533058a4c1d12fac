/** Turns bytes into keys for a `Map`. */

/** Far below the number of arguments that a call can take. */
const chunkBytes = 4_096;

/** Returns a string with one character per byte, for bytes of any length. */
export function bytesName(bytes: Uint8Array): string {
  let name = "";
  for (let at = 0; at < bytes.length; at += chunkBytes)
    name += String.fromCharCode(...bytes.subarray(at, at + chunkBytes));
  return name;
}

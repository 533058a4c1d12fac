/**
 * A view keeps its whole buffer alive, and small arrays are often views: of a socket's read buffer, an encoder's slab or Node's
 * Buffer pool. A queue or cache that counts lengths can therefore hold a thousand times its bound, unless it stores `retainable` arrays.
 */

/** V8 stores an array up to this size on its own heap. Copying it is cheaper than reading its `buffer`, which moves it off that heap. */
const heapArrayBytesMax = 64;

/** Returns `bytes`, or a copy of them, such that the result's underlying buffer is at most twice its length. */
export function retainable(bytes: Uint8Array): Uint8Array {
  const fillsBuffer = bytes.length > heapArrayBytesMax && 2 * bytes.length >= bytes.buffer.byteLength;

  // Not `slice`, which returns a view if `bytes` is a Buffer.
  return fillsBuffer ? bytes : new Uint8Array(bytes);
}

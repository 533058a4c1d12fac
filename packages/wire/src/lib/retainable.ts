/**
 * A view keeps its whole buffer alive, and small arrays are often views: of a socket's read buffer, an encoder's slab or Node's
 * Buffer pool. A queue or cache that counts lengths can therefore hold a thousand times its bound, unless it stores `retainable` arrays.
 */

/** Maximum size of an array that V8 stores on the JS heap. Copying one is cheaper than reading its `buffer`, which moves it off-heap. */
const heapArrayBytesMax = 64;

/** Returns `bytes`, or a copy of them, such that the result's underlying buffer is at most twice its length. */
export function retainable(bytes: Uint8Array): Uint8Array {
  const fillsBuffer = bytes.length > heapArrayBytesMax && 2 * bytes.length >= bytes.buffer.byteLength;

  // Do not copy with `slice`, which returns a view if `bytes` is a Buffer.
  return fillsBuffer ? bytes : new Uint8Array(bytes);
}

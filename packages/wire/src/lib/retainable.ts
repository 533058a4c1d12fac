/**
 * Avoids retaining large buffers through small views. A view keeps its whole buffer alive, and small arrays are often
 * views of a socket's read buffer, an encoder's slab or Node's Buffer pool. A queue or cache that limits the sum of its
 * arrays' lengths can therefore hold a thousand times that limit, unless it passes them through `retainable`.
 */

/**
 * Maximum size in bytes of a typed array that V8 stores on the JS heap. Copying such an array is cheaper than reading
 * its `buffer`, which moves the array off-heap.
 */
const heapArrayBytesMax = 64;

/** Returns `bytes`, or a copy of them, such that the result's underlying buffer is at most twice its length. */
export function retainable(bytes: Uint8Array): Uint8Array {
  const fillsBuffer = bytes.length > heapArrayBytesMax && 2 * bytes.length >= bytes.buffer.byteLength;

  // Do not copy with `slice`, which returns a view if `bytes` is a Buffer.
  return fillsBuffer ? bytes : new Uint8Array(bytes);
}

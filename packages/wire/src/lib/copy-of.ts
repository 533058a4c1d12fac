/** Copies bytes out of a buffer that is about to be reused. */

/** Size of the slab that small copies share, as in Node's Buffer pool. A retained copy retains its whole slab. */
const slabBytes = 8 * 1024;
/** Maximum number of bytes that are copied in a loop, which is faster than creating a view for `set`. */
const loopBytesMax = 64;

let slab = new ArrayBuffer(0);
let slabUsedBytes = slabBytes;

/** Returns a copy of `bytes[start, end)`. A small copy is a view of a shared slab, whose memory is never reused. */
export function copyOf(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const size = end - start;
  const copy = allocate(size);

  if (size <= loopBytesMax) for (let i = 0; i < size; i++) copy[i] = bytes[start + i]!;
  else copy.set(new Uint8Array(bytes.buffer, bytes.byteOffset + start, size));
  return copy;
}

function allocate(size: number): Uint8Array {
  if (size > slabBytes / 2) return new Uint8Array(size);

  if (slabUsedBytes + size > slab.byteLength) {
    slab = new ArrayBuffer(slabBytes);
    slabUsedBytes = 0;
  }
  slabUsedBytes += size;
  return new Uint8Array(slab, slabUsedBytes - size, size);
}

/**
 * Copies payloads into and out of shared memory. Queues account for a payload by its length. A payload that may wait in
 * a queue must therefore not be a small view of a large buffer, such as Node's 64 KiB pool, because the view would keep
 * the whole buffer alive.
 */

/**
 * Size in bytes of a slab, a buffer that the payloads of small unary requests share. A call uses about this much memory
 * anyway.
 */
const slabBytes = 2048;
let slab = allocateExactly(slabBytes);
let slabUsedBytes = 0;

/** Copies bytes from or to shared memory. `Uint8Array.set` would use atomic accesses, which can be ten times slower. */
export function copyBytes(source: Uint8Array, target: Uint8Array, offset = 0): void {
  Buffer.prototype.copy.call(source, target, offset);
}

/** Returns uninitialized memory that is not part of a larger buffer. */
export function allocateExactly(sizeBytes: number): Uint8Array {
  return plainArrayOf(Buffer.allocUnsafeSlow(sizeBytes));
}

/**
 * Returns the payload of a received record in its own memory, copying it out of the ring if necessary, so that the
 * caller may hold it indefinitely.
 */
export function kept(payload: Uint8Array): Uint8Array {
  return isInRing(payload) ? copyInto(allocateExactly(payload.length), payload) : payload;
}

/**
 * Returns the request of a unary call in memory that the caller may hold indefinitely. Small requests are copied into a
 * shared slab, because separate allocations would add 10 % to the main thread's time for a get. One request may keep a
 * whole slab alive, so do not use this function for queues that are limited by bytes.
 */
export function keptRequest(payload: Uint8Array): Uint8Array {
  if (payload.length > slabBytes / 2) return kept(payload);

  if (slabUsedBytes + payload.length > slabBytes) {
    slab = allocateExactly(slabBytes);
    slabUsedBytes = 0;
  }

  const start = slabUsedBytes;
  slabUsedBytes += payload.length;
  return copyInto(slab.subarray(start, slabUsedBytes), payload);
}

/**
 * Copies a payload that is in the ring into Node's Buffer pool. Faster than `kept`, but use it only for payloads that
 * never wait for a client or handler.
 */
export function keptBriefly(payload: Uint8Array): Uint8Array {
  return isInRing(payload) ? copyInto(plainArrayOf(Buffer.allocUnsafe(payload.length)), payload) : payload;
}

/**
 * Returns whether a view's underlying buffer is more than twice as long as the view, so that holding the view wastes
 * memory.
 */
export function pinsLargerBuffer(view: Uint8Array): boolean {
  return view.buffer.byteLength > 2 * view.length;
}

/**
 * Returns whether a payload is a view of the ring. A payload assembled from fragments is not: it has its own memory.
 */
function isInRing(payload: Uint8Array): boolean {
  return payload.buffer instanceof SharedArrayBuffer;
}

function copyInto(target: Uint8Array, source: Uint8Array): Uint8Array {
  copyBytes(source, target);
  return target;
}

/**
 * Returns a plain `Uint8Array` view of a `Buffer`, so that handlers always see one class and their code stays
 * monomorphic.
 */
function plainArrayOf({ buffer, byteOffset, length }: Buffer): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
}

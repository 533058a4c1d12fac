/**
 * Copies payloads into and out of shared memory. Queues count a payload by its length, so one that may wait in a queue must not be a
 * small view of a large buffer, such as Node's pool of 64 KiB: the view would keep the whole buffer alive.
 */

/** Size of a slab, the buffer that small unary requests share. It is about as much memory as a call uses anyway. */
const slabBytes = 2048;
let slab = allocateExactly(slabBytes);
let slabUsedBytes = 0;

/** Copies from or to shared memory. `set` would use atomic accesses, at as little as a tenth of the speed. */
export function copyBytes(source: Uint8Array, target: Uint8Array, offset = 0): void {
  Buffer.prototype.copy.call(source, target, offset);
}

/** Returns uninitialized memory that is not part of a larger buffer. */
export function allocateExactly(sizeBytes: number): Uint8Array {
  return plainArrayOf(Buffer.allocUnsafeSlow(sizeBytes));
}

/** Returns the payload of a received record in memory of its own, which may be held for any time. */
export function kept(payload: Uint8Array): Uint8Array {
  return isInRing(payload) ? copyInto(allocateExactly(payload.length), payload) : payload;
}

/**
 * Returns the request of a unary call in memory that may be held for any time. Small requests share a slab: separate allocations would
 * add a tenth to the main thread's time for a get. A request may keep a whole slab alive, so do not use it for queues limited by bytes.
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

/** Copies a payload into Node's Buffer pool. Faster than `kept`, but use it only for payloads that never wait for a client or handler. */
export function keptBriefly(payload: Uint8Array): Uint8Array {
  return isInRing(payload) ? copyInto(plainArrayOf(Buffer.allocUnsafe(payload.length)), payload) : payload;
}

/** Returns whether holding this view keeps more than twice its length alive. */
export function pinsLargerBuffer(view: Uint8Array): boolean {
  return view.buffer.byteLength > 2 * view.length;
}

/** Returns whether a payload is a view of the ring. A payload assembled from fragments is not: it has its own memory. */
function isInRing(payload: Uint8Array): boolean {
  return payload.buffer instanceof SharedArrayBuffer;
}

function copyInto(target: Uint8Array, source: Uint8Array): Uint8Array {
  copyBytes(source, target);
  return target;
}

/** Returns a plain `Uint8Array` view of a `Buffer`, so that handlers always see one class and their code stays monomorphic. */
function plainArrayOf({ buffer, byteOffset, length }: Buffer): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
}

/**
 * The output buffer of a connection: one growable array that frames are encoded directly into, so that a burst of
 * responses takes one write. Reserved space must be filled completely. The fields are public because frame writers
 * store into them byte by byte.
 */
import { connectionBuffers } from "./buffer-pool.ts";

const keptSizeBytes = 256 * 1024;
/** Maximum number of arrays that are tracked for `reclaim`. Further ones are left to the garbage collector. */
const lentCountMax = 4;

/** Growing array of outgoing bytes; `bytes[0, length)` is filled. */
export class OutputBuffer {
  /** Backing store; replaced when it grows, so never keep it across a `reserve`. */
  bytes: Uint8Array;
  /** Number of bytes filled so far. */
  length = 0;
  readonly #initialSizeBytes: number;
  /**
   * The buffer's length at the last `release`. When the buffer grows again, it goes to this size in one step, so a busy
   * buffer avoids repeated copies and an idle one stays small.
   */
  #usualSizeBytes = 0;
  /** Arrays of earlier writes, which the transport may still be reading. */
  readonly #lent: Uint8Array[] = [];

  constructor(initialSizeBytes: number) {
    this.#initialSizeBytes = initialSizeBytes;
    this.bytes = connectionBuffers.take(initialSizeBytes);
  }

  /** Reserves `sizeBytes` more bytes and returns their offset. */
  reserve(sizeBytes: number): number {
    const at = this.length;
    const end = at + sizeBytes;
    if (end > this.bytes.length) this.#replace(Math.max(end, this.#usualSizeBytes));
    this.length = end;
    return at;
  }

  /** Returns a view of the filled part. It is valid until the next call of any method. */
  view(): Uint8Array {
    return new Uint8Array(this.bytes.buffer, 0, this.length);
  }

  /** Empties the buffer and reuses its memory. Safe only if the last `view` is no longer referenced. */
  reuse(): void {
    this.length = 0;
    if (this.bytes.length > keptSizeBytes) this.#replace(this.#initialSizeBytes);
  }

  /** Empties the buffer and switches to a new backing array. The last `view` stays valid until `reclaim`. */
  release(): void {
    this.#usualSizeBytes = Math.min(this.length, keptSizeBytes);
    if (this.#lent.length < lentCountMax) this.#lent.push(this.bytes);
    this.bytes = connectionBuffers.take(this.#initialSizeBytes);
    this.length = 0;
  }

  /**
   * Returns the arrays that were handed to the transport for earlier writes to the buffer pool. Safe only if no view of
   * them is referenced any more.
   */
  reclaim(): void {
    while (this.#lent.length > 0) connectionBuffers.give(this.#lent.pop()!);
  }

  /** Moves the filled part to an array of at least this size. */
  #replace(sizeBytes: number): void {
    const old = this.bytes;
    this.bytes = connectionBuffers.take(sizeBytes);
    if (this.length > 0) this.bytes.set(old.subarray(0, this.length));
    connectionBuffers.give(old);
  }
}

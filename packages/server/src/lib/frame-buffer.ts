/**
 * Reads numbers and frames of a given size from the chunks of a stream. Each byte of a frame is copied once, into
 * memory that the caller may keep, so the stream can reuse a chunk as soon as it has been read.
 *
 * A read that runs out of bytes returns undefined and remembers what it got. Repeat it after the next `push`.
 */

/** Size of the slab that consecutive small frames share. A retained frame retains its whole slab. */
const slabBytes = 64 * 1024;
/**
 * Maximum number of bytes that are allocated for a frame before they arrive. The array of a larger frame doubles as it
 * fills, so that a corrupt size allocates little.
 */
const advanceBytesMax = 4 * 1024 * 1024;
const noBytes = new Uint8Array(0);

/** The read position in one stream. */
export class FrameBuffer {
  #chunk: Uint8Array = noBytes;
  /** Offset of the next unread byte in the chunk. */
  #at = 0;
  /** Number of bytes received of the number or frame that is being read. */
  #filled = 0;
  #number = 0;
  #frame: Uint8Array | undefined = undefined;
  #slab = new ArrayBuffer(0);
  #slabUsed = 0;

  /** Number of unread bytes in the current chunk. */
  get length(): number {
    return this.#chunk.length - this.#at;
  }

  /** Continues with the next chunk. The previous one must have been read to its end. */
  push(chunk: Uint8Array): void {
    this.#chunk = chunk;
    this.#at = 0;
  }

  /** Consumes the next byte, which must exist. */
  byte(): number {
    return this.#chunk[this.#at++]!;
  }

  /** Consumes a big-endian 64-bit integer, exact up to 2^53; undefined if the chunk ends first. */
  uint64(): number | undefined {
    let value = this.#filled === 0 ? 0 : this.#number;
    for (; this.#filled < 8 && this.length > 0; this.#filled++) value = value * 256 + this.byte();

    if (this.#filled < 8) {
      this.#number = value;
      return undefined;
    }
    this.#filled = 0;
    return value;
  }

  /** Consumes the next `size` bytes and returns a copy of them; undefined if the chunk ends first. */
  take(size: number): Uint8Array | undefined {
    const count = Math.min(size - this.#filled, this.length);
    const frame = this.#frameWithRoom(this.#filled + count, size);
    frame.set(this.#chunk.subarray(this.#at, this.#at + count), this.#filled);
    this.#at += count;
    this.#filled += count;

    if (this.#filled < size) {
      this.#frame = frame;
      return undefined;
    }
    this.#frame = undefined;
    this.#filled = 0;
    return frame;
  }

  /** Returns the array for the current frame of `size` bytes, with room for at least `neededBytes`. */
  #frameWithRoom(neededBytes: number, size: number): Uint8Array {
    const partial = this.#frame;
    if (partial !== undefined && neededBytes <= partial.length) return partial;

    const frame = this.#allocate(Math.min(size, Math.max(advanceBytesMax, 2 * neededBytes)));
    if (partial !== undefined) frame.set(partial);
    return frame;
  }

  #allocate(size: number): Uint8Array {
    if (size > slabBytes / 4) return new Uint8Array(size);

    if (this.#slabUsed + size > this.#slab.byteLength) {
      this.#slab = new ArrayBuffer(slabBytes);
      this.#slabUsed = 0;
    }
    this.#slabUsed += size;
    return new Uint8Array(this.#slab, this.#slabUsed - size, size);
  }
}

/**
 * Buffers the chunks of a stream, so that they can be read in pieces of a given size. A piece that lies inside one
 * chunk is a view of that chunk. A piece that spans chunks is copied once, when its last byte has arrived. Chunks are
 * never modified.
 */
export class FrameBuffer {
  #chunks: Uint8Array[] = [];
  /** Offset of the next unread byte in the first chunk. */
  #at = 0;
  #length = 0;

  /** Number of bytes that can be taken. */
  get length(): number {
    return this.#length;
  }

  /** Appends a chunk without copying it. */
  push(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    this.#chunks.push(chunk);
    this.#length += chunk.length;
  }

  /** Consumes the next byte, which must exist. */
  byte(): number {
    const first = this.#chunks[0]!;
    const byte = first[this.#at]!;
    this.#pass(first, 1);
    return byte;
  }

  /** Consumes a big-endian 64-bit integer, exact up to 2^53; undefined if fewer than eight bytes are buffered. */
  uint64(): number | undefined {
    if (this.#length < 8) return undefined;
    let value = 0;
    for (let i = 0; i < 8; i++) value = value * 256 + this.byte();
    return value;
  }

  /** Consumes and returns the next `size` bytes, or returns undefined if fewer are buffered. */
  take(size: number): Uint8Array | undefined {
    if (size > this.#length) return undefined;
    const first = this.#chunks[0];
    if (first === undefined) return new Uint8Array(0);

    if (size <= first.length - this.#at) {
      const piece = first.subarray(this.#at, this.#at + size);
      this.#pass(first, size);
      return piece;
    }

    this.#length -= size;
    const joined = new Uint8Array(size);
    let used = 0;
    for (let filled = 0; filled < size; ) {
      const chunk = this.#chunks[used]!;
      const piece = chunk.subarray(this.#at, Math.min(chunk.length, this.#at + size - filled));
      joined.set(piece, filled);
      filled += piece.length;
      this.#at += piece.length;

      if (this.#at === chunk.length) {
        used++;
        this.#at = 0;
      }
    }

    this.#chunks.splice(0, used);
    return joined;
  }

  /** Consumes `count` bytes of the first chunk. */
  #pass(first: Uint8Array, count: number): void {
    this.#length -= count;
    this.#at += count;
    if (this.#at < first.length) return;
    this.#chunks.shift();
    this.#at = 0;
  }
}

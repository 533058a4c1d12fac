/**
 * Encodes text records into slices of shared slabs. One allocation per record would cost more than filling it, and the
 * backend must look up the memory address of each distinct buffer. A slab lives as long as any of its records, so a
 * large record gets its own buffer.
 */

const slabSizeBytes = 64 * 1024;
/** The most UTF-8 bytes that one UTF-16 code unit needs. */
const bytesPerUnitMax = 3;
const encoder = new TextEncoder();

/** Allocates record buffers from a slab, and never reuses memory. */
export class RecordBytes {
  #slab = new Uint8Array(0);
  #used = 0;

  /** Encodes the text as UTF-8. The caller owns the returned bytes. */
  of(text: string): Uint8Array {
    const sizeMax = bytesPerUnitMax * text.length;
    if (sizeMax > slabSizeBytes / 4) return encoder.encode(text);
    if (this.#used + sizeMax > this.#slab.length) {
      this.#slab = new Uint8Array(slabSizeBytes);
      this.#used = 0;
    }
    const { buffer } = this.#slab;
    const { written } = encoder.encodeInto(text, new Uint8Array(buffer, this.#used, sizeMax));
    const record = new Uint8Array(buffer, this.#used, written);
    this.#used += written;
    return record;
  }
}

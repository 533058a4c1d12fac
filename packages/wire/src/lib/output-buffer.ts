/**
 * The output buffer of a connection: one growable array that frames are encoded directly into, so that a burst of
 * responses takes one write. Reserved space must be filled completely. The fields are public because frame writers
 * store into them byte by byte.
 */
const keptSizeBytes = 256 * 1024;

/** Growing array of outgoing bytes; `bytes[0, length)` is filled. */
export class OutputBuffer {
  /** Backing store; replaced when it grows, so never keep it across a `reserve`. */
  bytes: Uint8Array;
  /** Number of bytes filled so far. */
  length = 0;
  readonly #initialSizeBytes: number;
  /** Capacity at the last `release`. A busy buffer regrows to it in one step, while an idle one stays small. */
  #usualSizeBytes = 0;

  constructor(initialSizeBytes: number) {
    this.#initialSizeBytes = initialSizeBytes;
    this.bytes = new Uint8Array(initialSizeBytes);
  }

  /** Reserves `sizeBytes` more bytes and returns their offset. */
  reserve(sizeBytes: number): number {
    const at = this.length;
    const end = at + sizeBytes;
    if (end > this.bytes.length) this.#grow(end);
    this.length = end;
    return at;
  }

  /** The filled part, without a copy; valid until the next call of any method. */
  view(): Uint8Array {
    return new Uint8Array(this.bytes.buffer, 0, this.length);
  }

  /** Empties the buffer and reuses its memory. Safe only if the last `view` is no longer referenced. */
  reuse(): void {
    if (this.bytes.length > keptSizeBytes) this.bytes = new Uint8Array(this.#initialSizeBytes);
    this.length = 0;
  }

  /** Empties the buffer and allocates new memory; the holder of the last `view` owns the old memory. */
  release(): void {
    this.#usualSizeBytes = Math.min(this.bytes.length, keptSizeBytes);
    this.bytes = new Uint8Array(this.#initialSizeBytes);
    this.length = 0;
  }

  #grow(sizeBytes: number): void {
    let capacity = Math.max(this.bytes.length * 2, this.#usualSizeBytes);
    while (capacity < sizeBytes) capacity *= 2;
    const grown = new Uint8Array(capacity);
    grown.set(this.bytes.subarray(0, this.length));
    this.bytes = grown;
  }
}

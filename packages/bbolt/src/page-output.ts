/**
 * Collects the pages of a new file in order: assigns their IDs, and passes them to `write` in chunks of bounded size,
 * whose memory is reused.
 */

/** Receives the next bytes of a file, which are valid only during the call. */
export type WriteBytes = (bytes: Uint8Array, position: number) => void;

/**
 * The maximum size in bytes of a chunk passed to `write`. It equals the size of one message in etcd's snapshot stream.
 */
const chunkBytes = 32 * 1024;

export class PageOutput {
  readonly #pageSizeBytes: number;
  readonly #write: WriteBytes | undefined;
  readonly #chunk: Uint8Array;
  #used = 0;
  #position: number;
  #pageCount: number;

  /** Creates an output whose first page gets the ID `firstPage`. Without `write`, pages are only counted. */
  constructor(pageSizeBytes: number, { firstPage, write }: { firstPage: number; write: WriteBytes | undefined }) {
    this.#pageSizeBytes = pageSizeBytes;
    this.#pageCount = firstPage;
    this.#position = firstPage * pageSizeBytes;
    this.#write = write;
    this.#chunk = new Uint8Array(write === undefined ? 0 : chunkBytes);
  }

  /** Whether this output only counts pages, without writing them. */
  get isMeasuring(): boolean {
    return this.#write === undefined;
  }

  /** The number of pages so far, including those before `firstPage`. It is also the ID of the next page. */
  get pageCount(): number {
    return this.#pageCount;
  }

  /** Returns the number of overflow pages for a page of `sizeBytes`. */
  overflowOf(sizeBytes: number): number {
    return Math.max(0, Math.ceil(sizeBytes / this.#pageSizeBytes) - 1);
  }

  /** Writes a page that consists of these parts, and returns its page ID. */
  page(parts: readonly Uint8Array[]): number {
    const id = this.#pageCount;
    let sizeBytes = 0;
    for (const part of parts) sizeBytes += part.length;

    const pages = 1 + this.overflowOf(sizeBytes);
    this.#pageCount += pages;
    if (this.isMeasuring) return id;

    for (const part of parts) this.#append(part);
    this.#appendZeros(pages * this.#pageSizeBytes - sizeBytes);
    return id;
  }

  /** Passes the buffered bytes to `write`. */
  flush(): void {
    if (this.#used === 0) return;
    this.#write!(this.#chunk.subarray(0, this.#used), this.#position);
    this.#position += this.#used;
    this.#used = 0;
  }

  #append(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; ) {
      const count = Math.min(bytes.length - at, this.#chunk.length - this.#used);
      this.#chunk.set(bytes.subarray(at, at + count), this.#used);
      at += count;
      this.#take(count);
    }
  }

  #appendZeros(sizeBytes: number): void {
    for (let left = sizeBytes; left > 0; ) {
      const count = Math.min(left, this.#chunk.length - this.#used);
      this.#chunk.fill(0, this.#used, this.#used + count);
      left -= count;
      this.#take(count);
    }
  }

  #take(count: number): void {
    this.#used += count;
    if (this.#used === this.#chunk.length) this.flush();
  }
}

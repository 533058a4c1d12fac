/**
 * The contents of a file in memory: bytes in pages, where pages never written read as zeros and take no memory.
 * A segment preallocated to 64 MiB costs nothing until records are written to it.
 */
import { assert } from "./assert.ts";

/** Size of a page, the smallest possible hole. */
export const pageBytes = 4096;

/** A growable, sparse array of bytes. */
export class SparseBytes {
  #sizeBytes = 0;
  readonly #pages = new Map<number, Uint8Array>();

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Returns a copy that changes independently. */
  clone(): SparseBytes {
    const copy = new SparseBytes();
    copy.#sizeBytes = this.#sizeBytes;
    for (const [number, page] of this.#pages) copy.#pages.set(number, page.slice());
    return copy;
  }

  /** Truncates the content, or extends it with zeros. */
  resize(sizeBytes: number): void {
    assert(sizeBytes >= 0 && Number.isSafeInteger(sizeBytes), "a size is a whole number of bytes");
    if (sizeBytes < this.#sizeBytes) this.#zeroFrom(sizeBytes);
    this.#sizeBytes = sizeBytes;
  }

  /** Writes at a position, and extends the content if needed. */
  write(bytes: Uint8Array, position: number): void {
    assert(position >= 0 && Number.isSafeInteger(position), "a position is a whole number of bytes");
    for (let done = 0; done < bytes.byteLength; ) {
      const offset = (position + done) % pageBytes;
      const part = bytes.subarray(done, done + pageBytes - offset);
      this.#page(Math.floor((position + done) / pageBytes)).set(part, offset);
      done += part.byteLength;
    }
    this.#sizeBytes = Math.max(this.#sizeBytes, position + bytes.byteLength);
  }

  /**
   * Copies bytes from `position` on into `into`, until it is full or the content ends, and returns the number of bytes
   * copied.
   */
  read(into: Uint8Array, position: number): number {
    const count = Math.max(0, Math.min(into.byteLength, this.#sizeBytes - position));
    for (let done = 0; done < count; ) {
      const offset = (position + done) % pageBytes;
      const length = Math.min(pageBytes - offset, count - done);
      const page = this.#pages.get(Math.floor((position + done) / pageBytes));
      if (page === undefined) into.fill(0, done, done + length);
      else into.set(page.subarray(offset, offset + length), done);
      done += length;
    }
    return count;
  }

  /** Returns the whole content as one array, with zeros in the holes. */
  toBytes(): Uint8Array {
    const bytes = new Uint8Array(this.#sizeBytes);
    this.read(bytes, 0);
    return bytes;
  }

  /** Returns the numbers of the allocated pages in ascending order, starting at the page that contains `position`. */
  pagesFrom(position: number): number[] {
    const first = Math.floor(position / pageBytes);
    return [...this.#pages.keys()].filter((number) => number >= first).sort((a, b) => a - b);
  }

  #page(number: number): Uint8Array {
    let page = this.#pages.get(number);
    if (page === undefined) {
      page = new Uint8Array(pageBytes);
      this.#pages.set(number, page);
    }
    return page;
  }

  #zeroFrom(position: number): void {
    const boundary = Math.floor(position / pageBytes);
    this.#pages.get(boundary)?.fill(0, position % pageBytes);
    for (const number of this.pagesFrom(position)) if (number > boundary) this.#pages.delete(number);
  }
}

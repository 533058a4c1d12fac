/** Collects the pages of a new file in order: numbers them, and batches them into reusable chunks. */
import { elsewhereBytes, firstTransaction, metaPages, pageHeadBytes, pageKinds } from "./format.ts";
import type { PageDraft } from "./page-draft.ts";

const chunkBytes = 1024 * 1024;
const headBytes = new Uint8Array(pageHeadBytes);
const referenceBytes = new Uint8Array(elsewhereBytes);
const head = new DataView(headBytes.buffer);
const reference = new DataView(referenceBytes.buffer);

export class PageOutput {
  readonly pageBytes: number;
  /** The full chunks, in order. After the caller has written a chunk, it passes the chunk to `reuse`. */
  readonly full: Uint8Array[] = [];
  readonly #free: Uint8Array[] = [];
  #chunk: Uint8Array = new Uint8Array(chunkBytes);
  readonly #zeros: Uint8Array;
  #used = 0;
  #pageCount = metaPages;

  constructor(pageBytes: number) {
    this.pageBytes = pageBytes;
    this.#zeros = new Uint8Array(pageBytes);
  }

  /** The number of pages so far, including the two meta pages, which this class does not write. */
  get pageCount(): number {
    return this.#pageCount;
  }

  /** Writes a completed page, and returns its page number. */
  page(draft: PageDraft): number {
    const page = this.#pageCount++;
    draft.finish(page);
    this.#append(draft.bytes);
    return page;
  }

  /**
   * Writes a value into overflow pages. Returns their count and the reference for the leaf, which is valid until the
   * next call.
   */
  elsewhere(value: Uint8Array): { readonly reference: Uint8Array; readonly pages: number } {
    const page = this.#pageCount;
    const pages = Math.ceil((pageHeadBytes + value.length) / this.pageBytes);
    this.#pageCount += pages;
    for (const view of [head, reference]) {
      view.setUint32(0, page % 2 ** 32, true);
      view.setUint32(4, Math.floor(page / 2 ** 32), true);
      view.setUint32(8, firstTransaction, true);
    }
    head.setUint16(18, pageKinds.overflow, true);
    head.setUint32(20, pages, true);
    reference.setUint32(16, pages, true);
    this.#append(headBytes);
    this.#append(value);
    const padding = pages * this.pageBytes - pageHeadBytes - value.length;
    if (padding > 0) this.#append(this.#zeros.subarray(0, padding));
    return { reference: referenceBytes, pages };
  }

  /** Takes back a chunk that has been written, so that its memory can be reused. */
  reuse(chunk: Uint8Array): void {
    this.#free.push(chunk);
  }

  /** Adds the last, partly filled chunk to `full`. */
  finish(): void {
    this.full.push(this.#chunk.subarray(0, this.#used));
  }

  #append(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; ) {
      const count = Math.min(bytes.length - at, chunkBytes - this.#used);
      this.#chunk.set(count === bytes.length ? bytes : bytes.subarray(at, at + count), this.#used);
      at += count;
      this.#used += count;
      if (this.#used < chunkBytes) continue;
      this.full.push(this.#chunk);
      this.#chunk = this.#free.pop() ?? new Uint8Array(chunkBytes);
      this.#used = 0;
    }
  }
}

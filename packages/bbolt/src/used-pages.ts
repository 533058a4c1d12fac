/**
 * Provides the pages of a file and tracks which were used, in order to verify that each page belongs to exactly one
 * tree or to the free list.
 */
import { BoltCorruptionError } from "./bolt-corruption-error.ts";
import type { Page } from "./page.ts";
import type { PageReader, PageSource } from "./page-reader.ts";

export class UsedPages implements PageSource {
  readonly #reader: PageReader;
  /** A bitmap with one bit per page ID, which is set once the page has been used. */
  readonly #used: Uint8Array;

  constructor(reader: PageReader) {
    this.#reader = reader;
    this.#used = new Uint8Array(Math.ceil(reader.pageCount / 8));
    for (const metaPage of [0, 1]) this.use(metaPage);
  }

  get pageCount(): number {
    return this.#reader.pageCount;
  }

  async *pages(ids: readonly number[]): AsyncGenerator<Page> {
    for await (const page of this.#reader.pages(ids)) {
      const first = page.offset / this.#reader.pageSizeBytes;
      for (let n = 0; n < page.sizeBytes / this.#reader.pageSizeBytes; n++) this.use(first + n);
      yield page;
    }
  }

  /** Marks a page as used. Throws if it is already marked, or lies outside the file. */
  use(id: number): void {
    const mark = 1 << (id % 8);
    const isFree = id < this.pageCount && (this.#used[id >> 3]! & mark) === 0;
    if (!isFree)
      throw this.#wrong(id, `page ${id} used once`, id < this.pageCount ? "used again" : "beyond the last page");
    this.#used[id >> 3]! |= mark;
  }

  /** Throws if any page was not marked as used. */
  checkAll(): void {
    for (let id = 0; id < this.pageCount; id++) {
      if ((this.#used[id >> 3]! & (1 << (id % 8))) === 0) throw this.#wrong(id, `page ${id} used or free`, "neither");
    }
  }

  #wrong(id: number, expected: string, found: string): BoltCorruptionError {
    return new BoltCorruptionError({ offset: id * this.#reader.pageSizeBytes, expected, found });
  }
}

/**
 * Reads the pages of a file. A run of adjacent pages is read in one call, and the next run is prefetched while the
 * caller processes the current one. Each call of `pages` holds at most two runs, plus one page with its overflow.
 */
import { BoltCorruptionError } from "./bolt-corruption-error.ts";
import { Page } from "./page.ts";
import { pageHeadBytes, readNumber } from "./page-format.ts";

/** Random access to the bytes of a file. A short read means that the end of the file was reached. */
export interface BoltSource {
  sizeBytes(): Promise<number>;
  /** Fills `into` from `position` on and returns the number of bytes read. */
  read(into: Uint8Array, position: number): Promise<number>;
}

/** Provides pages by their IDs. */
export interface PageSource {
  /** Yields the pages with these IDs, in the given order. */
  pages(ids: readonly number[]): AsyncGenerator<Page>;
  readonly pageCount: number;
}

/** Maximum total size in bytes of the adjacent pages that one call reads. */
const runBytesMax = 1024 * 1024;
/**
 * The maximum distance in bytes between two pages that still count as adjacent. The gap is usually filled by the first
 * page's overflow pages.
 */
const gapBytesMax = 64 * 1024;

/** A pending read of adjacent pages, which begins at page `first` and covers `ids.slice(start, end)`. */
interface Run {
  readonly first: number;
  readonly start: number;
  readonly end: number;
  readonly bytes: Promise<Uint8Array>;
}

export class PageReader implements PageSource {
  readonly #source: BoltSource;
  readonly pageSizeBytes: number;
  readonly pageCount: number;

  constructor(source: BoltSource, { pageSizeBytes, pageCount }: { pageSizeBytes: number; pageCount: number }) {
    this.#source = source;
    this.pageSizeBytes = pageSizeBytes;
    this.pageCount = pageCount;
  }

  async *pages(ids: readonly number[]): AsyncGenerator<Page> {
    for (let run = this.#run(ids, 0); run !== undefined; ) {
      const { first, start, end } = run;
      const all = await run.bytes;
      run = this.#run(ids, end);

      for (const id of ids.slice(start, end)) {
        const rest = all.subarray((id - first) * this.pageSizeBytes);
        const count = this.#pageCountOf(rest, id);
        const size = count * this.pageSizeBytes;
        yield new Page(
          size <= rest.length ? rest.subarray(0, size) : await this.read(id, count),
          id * this.pageSizeBytes,
        );
      }
    }
  }

  /** Starts reading the run of adjacent pages from `ids[start]` on; undefined after the last ID. */
  #run(ids: readonly number[], start: number): Run | undefined {
    const first = ids[start];
    if (first === undefined) return undefined;

    const isNeighbour = (id: number, last: number) =>
      id > last &&
      id < this.pageCount &&
      (id - last) * this.pageSizeBytes <= gapBytesMax &&
      (id - first) * this.pageSizeBytes < runBytesMax;

    let end = start + 1;
    while (end < ids.length && isNeighbour(ids[end]!, ids[end - 1]!)) end++;

    const bytes = this.read(first, ids[end - 1]! - first + 1);
    // A prefetched run may never be awaited, so prevent an unhandled rejection. Awaiting it still throws.
    bytes.catch(() => {});
    return { first, start, end, bytes };
  }

  /** Reads `count` consecutive pages, starting at page `first`, and returns their bytes. */
  async read(first: number, count: number): Promise<Uint8Array> {
    const offset = first * this.pageSizeBytes;
    if (first < 2 || first + count > this.pageCount) {
      const expected = `a page between 2 and ${this.pageCount - 1}`;
      const found = count === 1 ? `page ${first}` : `pages ${first} to ${first + count - 1}`;
      throw new BoltCorruptionError({ offset, expected, found });
    }

    const bytes = new Uint8Array(count * this.pageSizeBytes);
    const size = await this.#source.read(bytes, offset);
    if (size === bytes.length) return bytes;
    throw new BoltCorruptionError({ offset: offset + size, expected: `page ${first}`, found: "the end of the file" });
  }

  /** Returns the number of pages that the page at the start of `bytes` occupies, including its overflow. */
  #pageCountOf(bytes: Uint8Array, id: number): number {
    const view = new DataView(bytes.buffer, bytes.byteOffset, pageHeadBytes);
    const found = readNumber(view, 0);
    if (found !== id) {
      const offset = id * this.pageSizeBytes;
      throw new BoltCorruptionError({ offset, expected: `page ${id}`, found: `page ${found}` });
    }
    return 1 + view.getUint32(12, true);
  }
}

/**
 * Checks the headers of overflow pages. The check runs after the store has opened, because it may read nearly the whole
 * file. LMDB reads a value without looking at its header, but trusts the header when it frees the pages. So no value
 * may be deleted before the check has ended.
 */
import { open } from "node:fs/promises";
import { isPageHeader, pageHeadBytes, pageKinds } from "./format.ts";

const readBytes = 1024 * 1024;
/** The longest run of pages whose length is stored in one byte of `#runs`. Longer ones are in `#longRuns`. */
const shortRunMax = 254;

/** The file that is checked, as of the transaction that was opened. */
export interface CheckedFile {
  readonly path: string;
  readonly pageBytes: number;
  readonly pageCount: number;
  readonly transaction: number;
}

/** Returns whether `head` is a valid header for a run of `pages` overflow pages that starts at page `number`. */
export function isOverflowHeader(
  head: DataView,
  { number, pages, transaction }: { number: number; pages: number; transaction: number },
): boolean {
  return isPageHeader(head, { number, kind: pageKinds.overflow, transaction }) && head.getUint32(20, true) === pages;
}

/**
 * Records the runs of overflow pages, using one byte of memory per page, and later checks their headers in file order.
 */
export class OverflowCheck {
  readonly #file: CheckedFile;
  /** For each page number, the length of the run of overflow pages that begins there, or 0 if none does. */
  readonly #runs: Uint8Array;
  readonly #longRuns = new Map<number, number>();

  constructor(file: CheckedFile) {
    this.#file = file;
    this.#runs = new Uint8Array(file.pageCount);
  }

  add(first: number, pages: number): void {
    this.#runs[first] = Math.min(pages, shortRunMax + 1);
    if (pages > shortRunMax) this.#longRuns.set(first, pages);
  }

  /**
   * Checks the headers, reading asynchronously. Resolves with a description of the first corruption; undefined if none,
   * or if aborted.
   */
  async run(signal: AbortSignal): Promise<string | undefined> {
    const { path, pageBytes, pageCount, transaction } = this.#file;
    const file = await open(path, "r");
    const bytes = new Uint8Array(readBytes);
    try {
      for (let first = 0; first < pageCount && !signal.aborted; first++) {
        if (this.#runs[first] === 0) continue;
        const runs = this.#runs.subarray(first, first + readBytes / pageBytes);
        const size = runs.findLastIndex((pages) => pages > 0) * pageBytes + pageHeadBytes;
        const { bytesRead } = await file.read(bytes, 0, size, first * pageBytes);
        if (bytesRead < size) return "the file is truncated";
        const bad = runs.findIndex((pages, at) => {
          const expected = { number: first + at, pages: this.#longRuns.get(first + at) ?? pages, transaction };
          return pages > 0 && !isOverflowHeader(new DataView(bytes.buffer, at * pageBytes), expected);
        });
        if (bad >= 0) return `the header of page ${first + bad} is invalid`;
        first += runs.length - 1;
      }
      return undefined;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EIO") return "reading it failed with EIO";
      throw error;
    } finally {
      await file.close();
    }
  }
}

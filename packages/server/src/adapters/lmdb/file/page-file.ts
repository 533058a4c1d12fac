/**
 * Reads the pages of an LMDB data file with `read` calls instead of a memory map, so that a truncated or unreadable
 * file gives an error and not SIGBUS. Each page may be claimed once: a second reference to a page is corruption, which
 * also rules out cycles.
 */
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { StoreCorruptionError } from "../../../ports/index.ts";
import { metaPages } from "./format.ts";

/** An open data file, and which of its pages are in use. */
export class PageFile {
  readonly path: string;
  readonly sizeBytes: number;
  readonly #descriptor: number;
  #pageBytes = 0;
  /** A bitmap with one bit per page, which is set once the page is claimed. */
  #claimed = new Uint8Array(0);

  /** Opens a file for reading. Throws `StoreCorruptionError` if it is missing. */
  constructor(path: string) {
    this.path = path;
    try {
      this.#descriptor = openSync(path, "r");
    } catch (error) {
      throw (error as NodeJS.ErrnoException).code === "ENOENT" ? this.corrupt("the file is missing") : error;
    }
    this.sizeBytes = fstatSync(this.#descriptor).size;
  }

  get pageBytes(): number {
    return this.#pageBytes;
  }

  /** Number of whole pages in the file. */
  get pageCount(): number {
    return Math.floor(this.sizeBytes / this.#pageBytes);
  }

  /** Sets the page size, once the meta page has been read. */
  setPageBytes(pageBytes: number): void {
    this.#pageBytes = pageBytes;
    this.#claimed = new Uint8Array(Math.ceil(this.pageCount / 8));
  }

  /** Returns a `StoreCorruptionError` for this file. */
  corrupt(reason: string): StoreCorruptionError {
    return new StoreCorruptionError(this.path, reason);
  }

  /** Fills `into` with the bytes at a file offset, or throws. */
  read(into: Uint8Array, position: number): void {
    for (let count = 0; count < into.length; ) {
      let read: number;
      try {
        read = readSync(this.#descriptor, into, count, into.length - count, position + count);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== "EIO") throw error;
        throw this.corrupt(`reading offset ${position + count} failed with EIO`);
      }
      if (read === 0) throw this.corrupt(`the file is truncated at ${this.sizeBytes} bytes`);
      count += read;
    }
  }

  /** Marks consecutive pages as in use; throws when they are outside the file or in use already. */
  claim(first: number, count: number): void {
    if (first < metaPages || count < 1) throw this.corrupt(`a reference to page ${first} is invalid`);
    if (first + count > this.pageCount) {
      throw this.corrupt(`page ${first + count - 1} is beyond the end of the file, which is truncated or damaged`);
    }
    for (let page = first; page < first + count; page++) {
      if (this.isClaimed(page)) throw this.corrupt(`page ${page} is referenced twice`);
      this.#claimed[Math.floor(page / 8)]! |= 1 << (page % 8);
    }
  }

  isClaimed(page: number): boolean {
    return ((this.#claimed[Math.floor(page / 8)] ?? 0) & (1 << (page % 8))) !== 0;
  }

  close(): void {
    closeSync(this.#descriptor);
  }
}

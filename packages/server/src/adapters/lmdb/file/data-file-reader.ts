/**
 * Reads and checks an LMDB data file without LMDB. LMDB has no checksums and trusts its pages, so it dies of SIGBUS or
 * SIGSEGV on a truncated or damaged file; this reader throws `StoreCorruptionError` instead.
 */
import { decodeText } from "@etcd-ts/proto";
import { StoreCorruptionError } from "../../../ports/index.ts";
import { type DatabaseRecord, databaseBytes, decodeDatabase, metaPages, nodeFlags, readNumber } from "./format.ts";
import { type MetaPage, readMetaPages } from "./meta-page.ts";
import { OverflowCheck } from "./overflow-check.ts";
import { PageFile } from "./page-file.ts";
import { type TreeWalk, walkTree } from "./tree-walker.ts";

const wholeValues = Number.POSITIVE_INFINITY;
const idBytes = 8;

/** Reads one open LMDB data file. Each of its databases can be walked only once. */
export class DataFileReader {
  readonly #file: PageFile;
  readonly #meta: MetaPage;
  readonly #hasUsableMeta: boolean;
  readonly #databases = new Map<string, DatabaseRecord>();

  /** Calls `use` with a reader of the file, and closes it afterwards. See `readMetaPages` for `overlappingSync`. */
  static with<T>(path: string, options: { readonly overlappingSync: boolean }, use: (reader: DataFileReader) => T): T {
    const file = new PageFile(path);
    try {
      return use(new DataFileReader(file, options));
    } finally {
      file.close();
    }
  }

  private constructor(file: PageFile, options: { readonly overlappingSync: boolean }) {
    const { meta, isUsable } = readMetaPages(file, options);
    this.#file = file;
    this.#meta = meta;
    this.#hasUsableMeta = isUsable;
    const visit = (key: Uint8Array, value: Uint8Array) => {
      const name = decodeText(key.subarray(0, -1));
      const record = value.length === databaseBytes ? decodeDatabase(viewOf(value), 0) : undefined;
      if (record?.flags !== 0 || key.at(-1) !== 0) throw file.corrupt("the record of a database is invalid");
      this.#databases.set(name, record);
    };
    const { transaction, names } = meta;
    walkTree(file, names, { transaction, valueBytesMax: wholeValues, leafFlags: nodeFlags.database, visit });
  }

  /** Names of the databases in the file. */
  get names(): string[] {
    return [...this.#databases.keys()];
  }

  /**
   * Returns a new `OverflowCheck` for this file. Pass it to `walk` as `deferred`, to collect the overflow pages to
   * check later.
   */
  overflowCheck(): OverflowCheck {
    const { path, pageBytes, pageCount } = this.#file;
    return new OverflowCheck({ path, pageBytes, pageCount, transaction: this.#meta.transaction });
  }

  /** Returns the error for damage in this file. */
  corrupt(reason: string): StoreCorruptionError {
    return this.#file.corrupt(reason);
  }

  /** Checks a database and visits its entries in key order; values in overflow pages are cut at `valueBytesMax`. */
  walk(
    name: string,
    visit: TreeWalk["visit"],
    options: Partial<Pick<TreeWalk, "valueBytesMax" | "deferred">> = {},
  ): void {
    const { valueBytesMax = wholeValues, deferred } = options;
    const tree = this.#databases.get(name);
    if (tree === undefined) throw this.corrupt(`the database "${name}" is missing`);
    const { transaction } = this.#meta;
    walkTree(this.#file, tree, { transaction, valueBytesMax, deferred, leafFlags: nodeFlags.plain, visit });
  }

  /**
   * Returns whether LMDB can safely write to the file: its meta pages are usable, and its free list names no page twice
   * and none that is in use. Call it after every database has been walked.
   */
  isWritable(): boolean {
    const file = this.#file;
    const { transaction, freeList, lastPage } = this.#meta;
    // Free pages at the end may never have been written.
    let missingPages = Math.max(0, lastPage + 1 - file.pageCount);
    const release = (first: number, count: number) => {
      if (first < metaPages || first + count - 1 > lastPage) throw file.corrupt("a free page is out of range");
      const present = Math.max(0, Math.min(count, file.pageCount - first));
      if (present > 0) file.claim(first, present);
      missingPages -= count - present;
    };
    const visit = (key: Uint8Array, list: Uint8Array) => {
      if (key.length !== idBytes || readNumber(viewOf(key), 0) > transaction)
        throw file.corrupt("a free list is misnamed");
      if (!forEachFreeRun(viewOf(list), release)) throw file.corrupt("a free list is invalid");
    };
    try {
      walkTree(file, freeList, {
        transaction,
        valueBytesMax: wholeValues,
        leafFlags: nodeFlags.plain,
        compare: compareIds,
        visit,
      });
    } catch (error) {
      if (error instanceof StoreCorruptionError) return false;
      throw error;
    }
    for (let page = lastPage + 1; page < file.pageCount; page++) if (file.isClaimed(page)) return false;
    return this.#hasUsableMeta && missingPages === 0;
  }
}

/**
 * Visits the runs of pages in one record of the free list; returns false when it is malformed. The record is a count,
 * then signed 64-bit numbers: a page, 0 for an empty slot, or a negative length followed by the first page of a run.
 */
function forEachFreeRun(list: DataView, visit: (first: number, count: number) => void): boolean {
  const slots = Math.floor(list.byteLength / idBytes);
  const used = slots === 0 ? 0 : readNumber(list, 0);
  if (used >= slots) return false;
  for (let slot = 1; slot <= used; slot++) {
    const entry = Number(list.getBigInt64(slot * idBytes, true));
    if (entry > 0) visit(entry, 1);
    if (entry >= 0) continue;
    if (++slot >= slots) return false;
    visit(readNumber(list, slot * idBytes), -entry);
  }
  return true;
}

/** Compares little-endian transaction ids, which are the keys of the free list. */
function compareIds(a: Uint8Array, b: Uint8Array): number {
  return a.length === idBytes && b.length === idBytes ? readNumber(viewOf(a), 0) - readNumber(viewOf(b), 0) : 0;
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

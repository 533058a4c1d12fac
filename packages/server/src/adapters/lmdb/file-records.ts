/**
 * Reads records of the "key" bucket from a store's file, on any thread. The reader shares no state with LMDB, so its
 * thread may end at any time.
 */
import { buckets } from "../../ports/index.ts";
import { FileLookup } from "./file/index.ts";
import { decodeValue } from "./record-decoder.ts";
import { bodyDatabases, pageBytes } from "./record-format.ts";

/**
 * Reads records as of the commit that was newest at the first read. `SharedStore` keeps that commit's pages from being
 * reused.
 */
export class FileRecords {
  readonly #path: string;
  #lookup: FileLookup | undefined;
  #databases: ReturnType<FileLookup["database"]>[] = [];

  constructor(path: string) {
    this.#path = path;
  }

  /**
   * Returns a record whose checksum is verified. The result is valid until the next read. Returns undefined on any
   * failure. The store's owner must then read the record through LMDB, which reveals whether the store is corrupt.
   */
  read(key: Uint8Array): Uint8Array | undefined {
    try {
      const lookup = this.#lookup ?? this.#open();
      const [heads, bodies] = this.#databases;
      const head = heads && lookup.get(heads, key);
      return head && decodeValue(head, { bucket: buckets.key, key, bodyOf: () => bodies && lookup.get(bodies, key) });
    } catch {
      return undefined;
    }
  }

  close(): void {
    this.#lookup?.close();
    this.#lookup = undefined;
  }

  #open(): FileLookup {
    const lookup = new FileLookup(this.#path, pageBytes);
    this.#lookup = lookup;
    this.#databases = [buckets.key, bodyDatabases[buckets.key]].map((name) => lookup.database(name));
    return lookup;
  }
}

/**
 * Manages the received stores that wait in the store directory until they are installed. See `Replacements` and
 * `store-directory.ts`.
 */

import { mkdir, readdir } from "node:fs/promises";
import { join } from "node:path";
import { type BackendPair, StoreCorruptionError } from "../../ports/index.ts";
import { renamePath, syncPath } from "../system/system.ts";
import { dataFileOf } from "./environment.ts";
import { removeStore, syncStore } from "./store-files.ts";
import { verifyStore } from "./verify-store.ts";
import { type StoreFileOptions, writeStoreFile } from "./write-store-file.ts";

const prefix = "received.";

/** Writes, lists and removes the received stores of one directory. */
export class ReceivedStores {
  readonly #path: string;
  readonly #options: StoreFileOptions;
  /** Names of the stores that this process wrote, which need no verification. */
  readonly #written = new Set<string>();
  #incoming = 0;

  constructor(path: string, options: StoreFileOptions) {
    this.#path = path;
    this.#options = options;
  }

  async write(name: string, content: AsyncIterable<BackendPair>): Promise<void> {
    const incoming = join(this.#path, `incoming.${this.#incoming++}`);
    try {
      await mkdir(incoming, { mode: 0o700 });
      await writeStoreFile(incoming, content, this.#options);
      await syncStore(incoming);
      if (!(await this.names()).includes(name)) {
        await renamePath(incoming, this.#pathOf(name));
        this.#written.add(name);
      }
      await syncPath(this.#path);
    } finally {
      await removeStore(incoming);
    }
  }

  async names(): Promise<string[]> {
    return (await readdir(this.#path))
      .filter((name) => name.startsWith(prefix))
      .map((name) => name.slice(prefix.length));
  }

  /**
   * Verifies a store, unless this process wrote it, and returns its directory. Throws `StoreCorruptionError` if
   * verification fails.
   */
  verified(name: string): string {
    const directory = this.#pathOf(name);
    if (this.#written.delete(name)) return directory;
    const file = dataFileOf(directory);
    if (verifyStore(file, { largeFromBytes: Number.POSITIVE_INFINITY }).isWritable) return directory;
    throw new StoreCorruptionError(file, "the meta pages or the free list are invalid");
  }

  /** Removes a store. It is renamed first, so that its name never refers to a partly deleted store. */
  async remove(name: string): Promise<void> {
    const removed = join(this.#path, `incoming.${this.#incoming++}`);
    this.#written.delete(name);
    try {
      await renamePath(this.#pathOf(name), removed);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return;
      throw error;
    }
    await syncPath(this.#path);
    await removeStore(removed);
  }

  #pathOf(name: string): string {
    return join(this.#path, prefix + name);
  }
}

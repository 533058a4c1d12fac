/** An object store in memory, for tests and the simulation. */

import { type ListOptions, type ObjectInfo, type ObjectStore, ObjectStoreError } from "../../../ports/index.ts";
import { isPlainName } from "../archive/index.ts";

/** An operation of the store, and the object or folder that it is about. */
export interface ObjectOperation {
  readonly kind: "put" | "get" | "list" | "delete";
  readonly name: string;
}

/** Map from each stored array to the ID of the key that the store pretends to have encrypted it with. */
const sealedWith = new WeakMap<Uint8Array, string>();

/**
 * Returns the ID of the key that a `MemoryObjectStore` stored these bytes with; undefined if they count as plain text.
 */
export function keyIdOfObject(bytes: Uint8Array): string | undefined {
  return sealedWith.get(bytes);
}

/** An `ObjectStore` backed by a map. Several instances can share one map, like clients of one bucket. */
export class MemoryObjectStore implements ObjectStore {
  readonly url = "memory://archive";
  readonly objects: Map<string, Uint8Array>;
  /** Runs around each operation, to delay it or to fail it before or after it takes effect. */
  intercept: <Result>(operation: ObjectOperation, act: () => Result) => Promise<Result> = async (_, act) => act();
  /**
   * Returns the IDs of the keys in this simulated client's key files. Objects are only marked with a key ID, not really
   * encrypted.
   */
  readKeys: () => readonly string[] = () => [];
  #keyIds: readonly string[] | undefined;
  #isClosed = false;

  constructor(objects = new Map<string, Uint8Array>()) {
    this.objects = objects;
  }

  put(name: string, bytes: Uint8Array): Promise<void> {
    const stored = bytes.slice();
    const [keyId] = this.#keysFor(name);
    if (keyId !== undefined) sealedWith.set(stored, keyId);
    return this.#run({ kind: "put", name }, () => void this.objects.set(name, stored));
  }

  async reloadKeys(): Promise<readonly string[]> {
    this.#keyIds = this.readKeys();
    return this.#keyIds;
  }

  get(name: string): Promise<Uint8Array> {
    return this.#run({ kind: "get", name }, () => {
      const bytes = this.objects.get(name);
      if (bytes === undefined) throw new ObjectStoreError("missing", `object ${name} is missing`);

      const keyId = sealedWith.get(bytes);
      const keyIds = this.#keysFor(name);
      if (keyId === undefined ? keyIds.length > 0 : !keyIds.includes(keyId))
        throw new ObjectStoreError(
          "wrongKey",
          `object ${name} needs ${keyId === undefined ? "no key" : `key ${keyId}`}`,
        );

      return bytes.slice();
    });
  }

  list(folder: string, { startAfter = "", limit }: ListOptions): Promise<ObjectInfo[]> {
    return this.#run({ kind: "list", name: folder }, () => {
      const names = this.#namesIn(folder).filter((name) => name > startAfter);
      return names.slice(0, limit).map((name) => ({ name, sizeBytes: this.objects.get(name)!.length }));
    });
  }

  folders(folder: string): Promise<string[]> {
    return this.#run({ kind: "list", name: folder }, () => {
      const found = new Set<string>();
      for (const name of this.objects.keys()) {
        const end = name.indexOf("/", folder.length);
        if (end >= 0 && name.startsWith(folder)) found.add(name.slice(folder.length, end));
      }
      return [...found].sort();
    });
  }

  delete(name: string): Promise<void> {
    return this.#run({ kind: "delete", name }, () => void this.objects.delete(name));
  }

  close(): void {
    this.#isClosed = true;
  }

  #keysFor(name: string): readonly string[] {
    this.#keyIds ??= this.readKeys();
    return isPlainName(name) ? [] : this.#keyIds;
  }

  #namesIn(folder: string): string[] {
    return [...this.objects.keys()].filter((name) => name.startsWith(folder)).sort();
  }

  async #run<Result>(operation: ObjectOperation, act: () => Result): Promise<Result> {
    if (this.#isClosed) throw new ObjectStoreError("unavailable", `${this.url} is closed`);
    return await this.intercept(operation, act);
  }
}

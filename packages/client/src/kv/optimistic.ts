/**
 * Optimistic transactions (software transactional memory). The commit compares the modification revision of every key
 * that was read; if one has changed, the function runs again. All reads of one attempt see the same revision.
 */
import { binaryText, decodeText } from "@etcd-ts/proto";
import { copyBytes, type Warnings } from "../arguments/index.ts";
import type { EtcdError } from "../rpc/index.ts";
import type { Entry } from "./entry.ts";
import type { Bytes } from "./key-space.ts";
import { type Operation, op, type PutOptions, type ReadOptions } from "./operations.ts";

/**
 * The reads and writes of one `transact` attempt. Writes are buffered until the commit and are visible to later reads.
 */
export interface Attempt {
  /** Reads a key's value as text. Resolves to undefined if the key does not exist. */
  get(key: Bytes): Promise<string | undefined>;
  /** Reads a key's value as bytes. */
  getBytes(key: Bytes): Promise<Uint8Array | undefined>;
  /** Buffers a put, which is applied at the commit. */
  put(key: Bytes, value: Bytes, options?: PutOptions): void;
  /** Buffers a delete, which is applied at the commit. */
  delete(key: Bytes): void;
}

/** Reads one key, at `options.revision` if that is set. */
export type ReadKey = (key: Bytes, options: ReadOptions) => Promise<{ entry: Entry | undefined; revision: number }>;

interface Write {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  readonly operation: Operation<unknown>;
}

/** One attempt of an optimistic transaction, with its read set and write set. */
export class Run implements Attempt {
  readonly #read: ReadKey;
  readonly #warnings: Warnings;
  /** The read set, indexed by the string form of each key. */
  readonly #reads = new Map<string, { readonly key: Uint8Array; readonly entry: Promise<Entry | undefined> }>();
  readonly #writes = new Map<string, Write>();
  #first: Promise<{ entry: Entry | undefined; revision: number }> | undefined;
  readonly #readErrors = new Set<unknown>();
  #isFinished = false;

  constructor(read: ReadKey, warnings: Warnings) {
    this.#warnings = warnings;
    this.#read = read;
  }

  async get(key: Bytes): Promise<string | undefined> {
    const value = await this.getBytes(key);
    return value === undefined ? undefined : decodeText(value);
  }

  async getBytes(key: Bytes): Promise<Uint8Array | undefined> {
    const bytes = copyBytes(key, "key");
    const name = binaryText(bytes);
    const written = this.#writes.get(name);
    if (written !== undefined) return written.value?.slice();

    let known = this.#reads.get(name);
    if (known === undefined) {
      known = { key: bytes, entry: this.#load(bytes) };
      this.#reads.set(name, known);
    }

    const entry = await known.entry;
    return entry === undefined ? undefined : new Uint8Array(entry.valueBytes);
  }

  put(key: Bytes, value: Bytes, options?: PutOptions): void {
    const operation = op.put(key, value, options);
    this.#write(key, { value: copyBytes(value, "value"), operation });
  }

  delete(key: Bytes): void {
    this.#write(key, { value: undefined, operation: op.delete(key) });
  }

  /**
   * Whether `error` is a `compacted` error from one of this attempt's reads, in which case the attempt can be retried.
   */
  isOutdatedBy(error: unknown): boolean {
    return this.#readErrors.has(error) && (error as EtcdError).code === "compacted";
  }

  /** Ends the attempt, and returns its buffered writes. */
  finish(): Omit<Write, "value">[] {
    this.#isFinished = true;
    return [...this.#writes.values()];
  }

  /** Resolves to the commit conditions: every key that was read still has the same modification revision. */
  async conditions(): Promise<{ readonly key: Uint8Array; readonly modRevision: number }[]> {
    const read = [...this.#reads.values()];
    return Promise.all(read.map(async ({ key, entry }) => ({ key, modRevision: (await entry)?.modRevision ?? 0 })));
  }

  #write(key: Bytes, write: Omit<Write, "key">): void {
    if (this.#isFinished) {
      this.#warnings.warn("transact ignores a write after its function has returned: is an await missing?");
    }
    const bytes = copyBytes(key, "key");
    this.#writes.set(binaryText(bytes), { ...write, key: bytes });
  }

  /** Reads a key. The first read fixes the revision for all later reads. */
  async #load(key: Uint8Array): Promise<Entry | undefined> {
    if (this.#first === undefined) {
      this.#first = this.#read(key, {});
      return (await this.#first).entry;
    }
    const { revision } = await this.#first;
    try {
      return (await this.#read(key, { revision })).entry;
    } catch (error) {
      this.#readErrors.add(error);
      throw error;
    }
  }
}

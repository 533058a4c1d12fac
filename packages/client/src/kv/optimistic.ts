/**
 * Transactions written as plain code: read, think, write. What was read is compared when the writes are committed; if somebody changed
 * it meanwhile, the code runs again on what is there then. All reads of a run see one revision.
 */
import { borrowBytes, copyBytes } from "../arguments/index.ts";
import type { EtcdError } from "../rpc/index.ts";
import type { Condition } from "./condition.ts";
import type { Entry } from "./entry.ts";
import type { Bytes } from "./key-space.ts";
import { type Operation, op, type PutOptions, type ReadOptions } from "./operations.ts";

/** Reads and writes of a run. Writes are kept here until the run is over, and read back from here. */
export interface Attempt {
  /** Reads a key's value as text; undefined when there is no such key. */
  get(key: Bytes): Promise<string | undefined>;
  /** Reads a key's value as bytes. */
  getBytes(key: Bytes): Promise<Uint8Array | undefined>;
  /** Writes a key when the run is committed. */
  put(key: Bytes, value: Bytes, options?: PutOptions): void;
  /** Deletes a key when the run is committed. */
  delete(key: Bytes): void;
}

/** Reads one key, at a revision where one is given. */
export type ReadKey = (key: Bytes, options: ReadOptions) => Promise<{ entry: Entry | undefined; revision: number }>;

interface Write {
  readonly value: Uint8Array | undefined;
  readonly operation: Operation<unknown>;
}

const utf8 = new TextDecoder("utf-8", { ignoreBOM: true });

/** One run of a transaction's code. */
export class Run implements Attempt {
  readonly #read: ReadKey;
  /** Keys in a form that maps can compare, with what was read of them. */
  readonly #reads = new Map<string, { readonly key: Uint8Array; readonly entry: Promise<Entry | undefined> }>();
  readonly #writes = new Map<string, Write>();
  #first: Promise<{ entry: Entry | undefined; revision: number }> | undefined;

  constructor(read: ReadKey) {
    this.#read = read;
  }

  async get(key: Bytes): Promise<string | undefined> {
    const value = await this.getBytes(key);
    return value === undefined ? undefined : utf8.decode(value);
  }

  async getBytes(key: Bytes): Promise<Uint8Array | undefined> {
    const bytes = copyBytes(key, "key");
    const name = nameOf(bytes);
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
    this.#writes.set(nameOf(borrowBytes(key, "key")), { value: copyBytes(value, "value"), operation });
  }

  delete(key: Bytes): void {
    this.#writes.set(nameOf(borrowBytes(key, "key")), { value: undefined, operation: op.delete(key) });
  }

  /** Returns the changes this run wants. */
  get operations(): Operation<unknown>[] {
    return [...this.#writes.values()].map(({ operation }) => operation);
  }

  /** Resolves to what must still hold when the changes are made. */
  async conditions(): Promise<Condition[]> {
    const read = [...this.#reads.values()];
    return Promise.all(read.map(async ({ key, entry }) => ({ key, modRevision: (await entry)?.modRevision ?? 0 })));
  }

  /** The first read says at which revision all others read. */
  async #load(key: Uint8Array): Promise<Entry | undefined> {
    if (this.#first === undefined) {
      this.#first = this.#read(key, {});
      return (await this.#first).entry;
    }
    const { revision } = await this.#first;
    return (await this.#read(key, { revision })).entry;
  }
}

/** Whether a run failed only because its revision was compacted while it went on. */
export function isOutdated(error: unknown): boolean {
  return (error as EtcdError | undefined)?.code === "compacted";
}

function nameOf(key: Uint8Array): string {
  return key.join();
}

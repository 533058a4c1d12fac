/** Records the outcome of one client's writes during one event, and compares it with the stored keys. */
import { randomUUID } from "node:crypto";
import { type EtcdClient, eventually, type WriteCounts } from "@etcd-ts/test";
import type { Writer } from "./writers.ts";

/** The writes of one client under a prefix of their own. */
export class WriteTally {
  readonly #writer: Writer;
  readonly #prefix = randomUUID();
  readonly #writes: Promise<void>[] = [];
  readonly #acknowledged: string[] = [];
  readonly #errors: string[] = [];
  #slowestMs = 0;

  constructor(writer: Writer) {
    this.#writer = writer;
  }

  /** Starts `count` concurrent writes, without waiting for earlier ones. */
  send(count: number): void {
    for (let sent = 0; sent < count; sent++) this.#writes.push(this.#write(`${this.#prefix}/${this.#writes.length}`));
  }

  /** Resolves when every write has succeeded or failed. */
  async settle(): Promise<void> {
    await Promise.all(this.#writes);
  }

  /** Reads the keys with `client`, and returns the outcome of all writes. Call it after `settle`. */
  async count(client: EtcdClient): Promise<WriteCounts> {
    const range = { key: Buffer.from(`${this.#prefix}/`), rangeEnd: Buffer.from(`${this.#prefix}0`) };
    const response = await eventually("the keys can be read", () => client.call("KV.Range", range));
    const kvs: { readonly key: Buffer; readonly version: string }[] = response.kvs;
    const stored = new Set(kvs.map(({ key }) => String(key)));

    return {
      acknowledged: this.#acknowledged.length,
      errors: this.#errors,
      appliedTwice: kvs.filter(({ version }) => Number(version) !== 1).length,
      lost: this.#acknowledged.filter((key) => !stored.has(key)).length,
      slowestMs: this.#slowestMs,
    };
  }

  async #write(key: string): Promise<void> {
    const startedMs = performance.now();
    try {
      await this.#writer.create(key);
      this.#acknowledged.push(key);
    } catch (error) {
      this.#errors.push(String(error));
    }
    this.#slowestMs = Math.max(this.#slowestMs, performance.now() - startedMs);
  }
}

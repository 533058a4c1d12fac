/**
 * Writers for failover tests. Every put uses a new key, so a key with a version above 1 shows that its put was applied
 * twice.
 */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { EtcdClient, Message } from "./etcd-client.ts";
import { eventually } from "./eventually.ts";

const pauseAfterErrorMs = 10;

/** Puts a key once, and rejects if that fails. */
export type PutKey = (key: string) => Promise<unknown>;

/** The outcome of all puts of one `CountedWriters`. */
export interface WriteCounts {
  readonly acknowledged: number;
  /** The error of each failed put. */
  readonly errors: readonly string[];
  readonly appliedTwice: number;
  /** Number of acknowledged puts whose key is missing from the store. */
  readonly lost: number;
  readonly slowestMs: number;
}

/** Closed-loop writers that never retry. They run from construction until `stop`. */
export class CountedWriters {
  readonly #prefix = randomUUID();
  readonly #acknowledged: string[] = [];
  readonly #errors: string[] = [];
  /** The number of acknowledged puts of each writer. */
  readonly #progress: number[];
  readonly #running: Promise<void>[];
  #slowestMs = 0;
  #isStopped = false;

  /** Starts one writer for each function. */
  constructor(writers: readonly PutKey[]) {
    this.#progress = writers.map(() => 0);
    this.#running = writers.map((put, writer) => this.#run(put, writer));
  }

  /** Resolves when every writer has had ten more puts acknowledged. */
  async expectProgress(): Promise<void> {
    const targets = this.#progress.map((count) => count + 10);
    const isReached = () => targets.every((target, writer) => this.#progress[writer]! >= target);
    await eventually("every writer makes progress", async () => isReached() || undefined, 60_000);
  }

  /** Stops the writers, and waits for their last puts. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }

  /** Stops the writers, and compares their results with the stored keys. */
  async count(client: EtcdClient): Promise<WriteCounts> {
    await this.stop();

    const range = { key: Buffer.from(`${this.#prefix}/`), rangeEnd: Buffer.from(`${this.#prefix}0`) };
    const response = await eventually("the keys can be read", () => client.call("KV.Range", range));
    const kvs: Message[] = response.kvs;
    const stored = new Set(kvs.map(({ key }) => String(key)));

    return {
      acknowledged: this.#acknowledged.length,
      errors: this.#errors,
      appliedTwice: kvs.filter(({ version }) => Number(version) !== 1).length,
      lost: this.#acknowledged.filter((key) => !stored.has(key)).length,
      slowestMs: this.#slowestMs,
    };
  }

  async #run(put: PutKey, writer: number): Promise<void> {
    for (let sequence = 0; !this.#isStopped; sequence++) {
      const key = `${this.#prefix}/${writer}/${sequence}`;
      const startedMs = performance.now();
      const error = await put(key).then(() => undefined, String);
      this.#slowestMs = Math.max(this.#slowestMs, performance.now() - startedMs);

      if (error === undefined) {
        this.#acknowledged.push(key);
        this.#progress[writer]!++;
      } else {
        this.#errors.push(error);
        await sleep(pauseAfterErrorMs);
      }
    }
  }
}

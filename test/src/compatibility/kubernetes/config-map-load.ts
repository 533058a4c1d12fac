/**
 * Writers that create, update and delete ConfigMaps through kube-apiserver, and the record of what was acknowledged.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, type Message } from "../../harness/index.ts";
import type { ApiServer } from "./api-server.ts";

const collection = "/api/v1/namespaces/default/configmaps";
const writers = 4;
const pauseMs = 20;
const objectsMax = 20_000;
const deleted = "deleted";

/**
 * Writes ConfigMaps until it is stopped. After a request for a ConfigMap fails, that ConfigMap is abandoned, because
 * its state is unknown.
 */
export class ConfigMapLoad {
  readonly #server: ApiServer;
  /**
   * Map from a ConfigMap's name to the states that it may be in: the last acknowledged state, and the state that a
   * later, failed request tried to write.
   */
  readonly #allowed = new Map<string, string[]>();
  readonly #writers: Promise<void>[];
  #isStopped = false;
  acknowledged = 0;
  failed = 0;

  /** Starts the writers against a ready server. */
  constructor(server: ApiServer) {
    this.#server = server;
    this.#writers = Array.from({ length: writers }, () => this.#run());
  }

  /** Resolves when `count` more writes have been acknowledged. */
  async expectProgress(count = 200): Promise<void> {
    const target = this.acknowledged + count;
    await eventually(
      "kube-apiserver acknowledges writes",
      async () => this.acknowledged >= target || undefined,
      120_000,
    );
  }

  /** Stops the writers and waits for their last requests. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
  }

  /** Throws unless kube-apiserver lists every object in an allowed state; returns the names of those that exist. */
  async expectNothingLost(): Promise<string[]> {
    const { status, body } = await this.#server.request({ path: collection });
    assert.equal(status, 200);
    const held = new Map<string, string>(body.items.map(({ metadata, data }: Message) => [metadata.name, data.state]));
    const wrong = [...this.#allowed].filter(([name, states]) => !states.includes(held.get(name) ?? deleted));
    assert.deepEqual(wrong, [], "acknowledged writes are lost");
    return [...held.keys()];
  }

  async #run(): Promise<void> {
    while (!this.#isStopped && this.#allowed.size < objectsMax) {
      const number = this.#allowed.size;
      const name = `load-${number}`;
      this.#allowed.set(name, [deleted]);
      for (const state of ["created", "updated", deleted].slice(0, 1 + (number % 3))) {
        await sleep(pauseMs);
        if (!(await this.#write(name, state))) break;
      }
    }
  }

  async #write(name: string, state: string): Promise<boolean> {
    const body = {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name },
      data: { state, padding: name.repeat(100) },
    };
    const path = `${collection}/${name}`;
    const change = state === deleted ? { method: "DELETE", path } : { method: "PUT", path, body };
    this.#allowed.get(name)!.push(state);
    const response = await this.#server
      .request(state === "created" ? { method: "POST", path: collection, body } : change)
      .catch(() => undefined);
    if (response === undefined || response.status >= 300) {
      this.failed++;
      return false;
    }
    this.#allowed.set(name, [state]);
    this.acknowledged++;
    return true;
  }
}

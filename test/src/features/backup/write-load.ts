/** A load of puts and of transactions that put or delete, and a model of its keys that is built from watch events. */
import { setTimeout as sleep } from "node:timers/promises";
import type { EtcdClient, Message, ProcessCluster, SeededRandom } from "../../harness/index.ts";

/** An acknowledged write. Times are Unix milliseconds. */
export interface Acknowledged {
  readonly revision: number;
  /** One `key=value` that this write put. */
  readonly pair: string | undefined;
  readonly sentMs: number;
  readonly ackedMs: number;
}

/** A change of one key; `value` is undefined for a deletion. */
export interface Change {
  readonly revision: number;
  readonly key: string;
  readonly value: string | undefined;
}

const writers = 4;
const keyCount = 200;
const pauseMs = 10;

/** Sends writes to random members until `stop` is called, and records the acknowledged ones. */
export class WriteLoad {
  readonly acknowledged: Acknowledged[] = [];
  readonly #running: Promise<void>[];
  #isStopped = false;
  #sent = 0;

  constructor(cluster: ProcessCluster, random: SeededRandom) {
    this.#running = Array.from({ length: writers }, () => this.#write(cluster, random));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }

  async #write({ members }: ProcessCluster, random: SeededRandom): Promise<void> {
    while (!this.#isStopped) {
      const key = () => Buffer.from(`key${random.below(keyCount)}`);
      const put = { key: key(), value: Buffer.from(`value${this.#sent++}`) };
      const twin = { key: Buffer.from(`twin-${put.key}`), value: put.value };
      const [method, request] = random.pick<[string, Message]>([
        ["KV.Put", put],
        ["KV.Txn", { success: [{ requestPut: put }, { requestPut: twin }] }],
        ["KV.Txn", { success: [{ requestPut: twin }, { requestDeleteRange: { key: put.key } }] }],
      ]);
      const sentMs = Date.now();
      const response = await random
        .pick(members)
        .client.call(method, request, 1_000)
        .catch(() => undefined);
      const pair = method === "KV.Put" ? `${put.key}=${put.value}` : `${twin.key}=${twin.value}`;
      if (response !== undefined)
        this.acknowledged.push({ revision: Number(response.header.revision), pair, sentMs, ackedMs: Date.now() });
      await sleep(pauseMs);
    }
  }
}

/** Returns every change from the first revision up to at least `revision`. */
export async function readChanges(client: EtcdClient, revision: number): Promise<Change[]> {
  const changes: Change[] = [];
  const stream = client.stream("Watch.Watch");
  stream.write({ createRequest: { key: Buffer.of(0), rangeEnd: Buffer.of(0), startRevision: 1 } });
  for await (const { events } of stream) {
    for (const { type, kv } of events) {
      const value = String(type).toUpperCase() === "DELETE" ? undefined : String(kv.value);
      changes.push({ revision: Number(kv.modRevision), key: String(kv.key), value });
    }
    if ((changes.at(-1)?.revision ?? 1) >= revision) break;
  }
  stream.on("error", () => {}).cancel();
  return changes;
}

/** Returns the sorted `key=value@modRevision` of all keys at a revision. */
export function modelAt(changes: readonly Change[], toRevision: number): string[] {
  const keys = new Map<string, string>();
  for (const { revision, key, value } of changes) {
    if (revision > toRevision) break;
    if (value === undefined) keys.delete(key);
    else keys.set(key, `${key}=${value}@${revision}`);
  }
  return [...keys.values()].sort();
}

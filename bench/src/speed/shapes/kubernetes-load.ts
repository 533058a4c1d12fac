/**
 * The requests of three API servers, each connected to one member: guarded creates, updates and deletes of pods,
 * renewals of node leases, one watch with `prev_kv` per resource and API server, paged lists of all pods, and
 * compactions.
 *
 * Lists and compactions are due after a number of writes, not after a time, so that a faster server does not get less
 * work per write. A run ends when every watch has received every event.
 */
import {
  CompactionRequest,
  RangeRequest,
  RangeResponse,
  services,
  WatchCreateRequest,
  WatchRequest,
} from "@etcd-ts/proto";
import { encodeNodeLease, encodePod, nodeLeaseKey, type ProcessCluster, podKey, SeededRandom } from "@etcd-ts/test";
import { LatencyHistogram } from "../../generator/latency-histogram.ts";
import { callUnary, type LoadClient } from "../../generator/load-client.ts";
import { scanWatchResponse } from "../../generator/watch-scan.ts";
import { writeGuarded } from "./guarded-write.ts";
import { connectWithMutualTls } from "./mutual-tls.ts";
import type { LoadResult } from "./simple-load.ts";

const podCount = 3000;
const nodeCount = 300;
const writerCount = 60;
/**
 * The fraction of all writes that renew node leases, and of pod writes that are deletes. A deleted pod is recreated
 * later.
 */
const shares = { nodeLeases: 0.25, podDeletes: 0.1 } as const;
const writesPerList = 1000;
const writesPerCompaction = 5000;
const pageKeys = 500;
const pods = prefixRange("/registry/pods/");
const resources = [pods, prefixRange("/registry/leases/")];

interface StoredObject {
  readonly key: Uint8Array;
  /**
   * The values that writes to the object alternate between. They are encoded in advance, so that the generator stays
   * cheap.
   */
  readonly values: readonly Uint8Array[];
  writes: number;
  /** The revision of the object's last write, or 0 while the object does not exist. */
  modRevision: number;
}

/** Runs the Kubernetes load against one cluster. Its objects persist from one `run` to the next. */
export class KubernetesLoad {
  readonly #cluster: ProcessCluster;
  readonly #random = new SeededRandom(1);
  readonly #pods = objectsOf(podCount, { keyOf: podKey, encode: encodePod });
  readonly #leases = objectsOf(nodeCount, { keyOf: nodeLeaseKey, encode: encodeNodeLease });
  readonly #latencies = new LatencyHistogram();
  #writes = 0;
  #revision = 0;

  constructor(cluster: ProcessCluster) {
    this.#cluster = cluster;
  }

  /**
   * Performs `total` writes with their events, lists and compactions. The result counts the writes. Rejects if anything
   * fails.
   */
  async run(total: number): Promise<LoadResult> {
    const clients = await Promise.all(this.#cluster.members.map(({ endpoint }) => connectWithMutualTls(endpoint)));
    try {
      const watches = await Promise.all(clients.map((client) => watchResources(client, total)));
      this.#latencies.clear();
      const startedMs = performance.now();
      const end = this.#writes + total;
      const writers = Array.from({ length: writerCount }, (_, writer) =>
        this.#writeUntil(clients[writer % clients.length]!, { writer, end }),
      );
      await Promise.all([...writers, ...watches.map(({ complete }) => complete)]);
      const throughput = (1000 * total) / (performance.now() - startedMs);
      return { operations: total, throughput, p99Ms: this.#latencies.percentileMs(0.99) };
    } finally {
      for (const client of clients) client.close();
    }
  }

  async #writeUntil(client: LoadClient, { writer, end }: { writer: number; end: number }): Promise<void> {
    const random = this.#random;
    while (this.#writes < end) {
      const number = ++this.#writes;
      const objects = random.fraction() < shares.nodeLeases ? this.#leases : this.#pods;
      // Each object has one writer, so no transaction loses a conflict.
      const object = objects[writer + writerCount * random.below(objects.length / writerCount)]!;
      const deletes = objects === this.#pods && object.modRevision > 0 && random.fraction() < shares.podDeletes;
      await this.#write(client, { object, deletes });
      if (number % writesPerList === 0) await listPods(client);
      if (number % writesPerCompaction === 0) await compact(client, this.#revision - writesPerCompaction / 2);
    }
  }

  async #write(client: LoadClient, { object, deletes }: { object: StoredObject; deletes: boolean }): Promise<void> {
    const { key, modRevision, values } = object;
    const value = deletes ? undefined : values[object.writes++ % values.length]!;
    const sentMs = performance.now();
    this.#revision = await writeGuarded(client, { key, value, modRevision });
    this.#latencies.record(performance.now() - sentMs);
    object.modRevision = deletes ? 0 : this.#revision;
  }
}

/**
 * Opens a watch on each resource, and resolves when all are created. The returned `complete` resolves after `total`
 * events.
 */
async function watchResources(client: LoadClient, total: number): Promise<{ complete: Promise<void> }> {
  let eventsLeft = total;
  const created: Promise<void>[] = [];
  const complete = new Promise<void>((onComplete, onFailure) => {
    const watch = (range: typeof pods, onCreated: () => void) => {
      const stream = client.bidi(services.Watch.Watch.path, {
        onMessage(message) {
          const { created, events } = scanWatchResponse(message);
          if (created) onCreated();
          eventsLeft -= events;
          if (eventsLeft === 0) onComplete();
        },
        onEnd: (reason) => onFailure(new Error(`a watch ended: ${reason}`)),
      });
      const createRequest = WatchCreateRequest.create({ ...range, prevKv: true });
      stream.send(WatchRequest.encode(WatchRequest.create({ createRequest })));
    };
    for (const range of resources) created.push(new Promise((resolve) => watch(range, resolve)));
  });
  await Promise.race([Promise.all(created), complete]);
  return { complete };
}

/** Reads all pods in pages, at the revision of the first page. */
async function listPods(client: LoadClient): Promise<void> {
  let key = pods.key;
  let revision = 0;
  for (;;) {
    const request = RangeRequest.encode(RangeRequest.create({ ...pods, key, revision, limit: pageKeys }));
    const hasMore = await callUnary(client, {
      path: services.KV.Range.path,
      request,
      read(bytes) {
        const { header, kvs, more } = RangeResponse.decode(bytes);
        revision ||= header?.revision ?? 0;
        if (more) key = Uint8Array.of(...kvs.at(-1)!.key, 0);
        return more;
      },
    });
    if (!hasMore) return;
  }
}

/** Compacts the history before a revision. Rejects if the call fails. */
export function compact(client: LoadClient, revision: number): Promise<void> {
  const request = CompactionRequest.encode(CompactionRequest.create({ revision }));
  return callUnary(client, { path: services.KV.Compact.path, request, read: () => {} });
}

function objectsOf(
  count: number,
  { keyOf, encode }: { keyOf(number: number): Uint8Array; encode(number: number, version: number): Uint8Array },
): StoredObject[] {
  const objectOf = (i: number) => ({ key: keyOf(i), values: [encode(i, 0), encode(i, 1)], writes: 0, modRevision: 0 });
  return Array.from({ length: count }, (_, i) => objectOf(i));
}

/** Returns the range of keys below a prefix that ends in a slash. */
export function prefixRange(prefix: string): { key: Uint8Array; rangeEnd: Uint8Array } {
  return { key: Buffer.from(prefix), rangeEnd: Buffer.from(`${prefix.slice(0, -1)}0`) };
}

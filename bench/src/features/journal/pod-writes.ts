/**
 * Creates and updates 4 KiB pods with the transactions that kube-apiserver sends. Each pod has one writer, so every
 * transaction must succeed. Writers are spread over the connections, and each sends its next transaction when it has
 * the response to the previous one.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { RangeRequest, RangeResponse, services, WatchCreateRequest, WatchRequest, WatchResponse } from "@etcd-ts/proto";
import { encodePod, SeededRandom } from "@etcd-ts/test";
import { LatencyHistogram } from "../../generator/latency-histogram.ts";
import { callUnary, type LoadClient } from "../../generator/load-client.ts";
import { prefixRange, writeGuarded } from "../../speed/shapes/index.ts";

/** The size in bytes of every value that is written. */
export const valueBytes = 4096;
/** The maximum number of concurrent writers. */
export const writersMax = 64;

const prefix = "/registry/pods/";
/** The number of pods that each writer updates. */
const updatedPods = 50;
const verifiedPods = 200;
/** The values to write: pods of different Kubernetes Deployments, so that they are no more alike than real pods. */
const values = Array.from({ length: 2000 }, (_, i) => Buffer.alloc(valueBytes, encodePod(20 * i)));

interface Pod {
  readonly key: Uint8Array;
  value: Uint8Array;
  modRevision: number;
}

/** Describes the writes of a run, which ends after `seconds` or `total` writes, whichever comes first. */
export interface Writes {
  readonly kind: "create" | "update";
  readonly writers: number;
  readonly seconds?: number;
  readonly total?: number;
  /** The maximum number of writes per second, for all writers together. */
  readonly perSecond?: number;
}

/** The number, rate and latency of the writes of one run. */
export interface Written {
  readonly count: number;
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/**
 * Writes the pods of one benchmark deployment. The pods persist between runs. Every method rejects if a transaction
 * fails.
 */
export class PodWrites {
  readonly #clients: readonly LoadClient[];
  readonly #random = new SeededRandom(1);
  readonly #pods = Array.from({ length: writersMax }, (): Pod[] => []);
  /** The revision of the latest response. */
  revision = 0;

  constructor(clients: readonly LoadClient[]) {
    this.#clients = clients;
  }

  /** Creates the pods that later runs update. */
  async prepare(): Promise<void> {
    const fill = async (_: Pod[], writer: number) => {
      for (let i = 0; i < updatedPods; i++) await this.#write(this.#create(writer), writer);
    };
    await Promise.all(this.#pods.map(fill));
  }

  /** Creates or updates pods with concurrent writers, and returns the rate and latency of the writes. */
  run({ kind, writers, seconds = Infinity, total = Infinity, perSecond = Infinity }: Writes): Promise<Written> {
    let begun = 0;
    return timed(async (latencies, startedMs) => {
      const work = async (_: unknown, writer: number) => {
        while (begun < total) {
          const nowMs = performance.now();
          const dueMs = startedMs + (1000 * begun++) / perSecond;
          if (Math.max(nowMs, dueMs) >= startedMs + 1000 * seconds) return;
          if (dueMs > nowMs) await sleep(dueMs - nowMs);
          const sentMs = performance.now();
          await this.#write(kind === "create" ? this.#create(writer) : this.#choose(writer), writer);
          latencies.record(performance.now() - sentMs);
        }
      };
      await Promise.all(Array.from({ length: writers }, work));
    });
  }

  /**
   * Updates one pod at a time through the first connection, and measures the time from each request to its event on
   * `watcher`.
   */
  async watch(watcher: LoadClient, { seconds }: { readonly seconds: number }): Promise<Written> {
    let next: { resolve(response: WatchResponse): void; reject(error: Error): void };
    const nextResponse = () => new Promise<WatchResponse>((resolve, reject) => (next = { resolve, reject }));
    const stream = watcher.bidi(services.Watch.Watch.path, {
      onMessage(message) {
        const response = WatchResponse.decode(message);
        if (response.created || response.events.length > 0) next.resolve(response);
      },
      onEnd: (reason) => next.reject(new Error(`a watch ended: ${reason}`)),
    });
    const update = async (latencies?: LatencyHistogram) => {
      const pod = this.#choose(0);
      const sentMs = performance.now();
      const received = nextResponse().then(({ events }) => {
        latencies?.record(performance.now() - sentMs);
        return events;
      });
      const [events] = await Promise.all([received, this.#write(pod, 0)]);
      if (events.length !== 1 || events[0]!.kv?.modRevision !== pod.modRevision)
        throw new Error(`a watch did not receive revision ${pod.modRevision} next`);
    };
    const startRevision =
      Math.max(...this.#pods.map((pods) => pods.reduce((max, pod) => Math.max(max, pod.modRevision), 0))) + 1;
    const createRequest = WatchCreateRequest.create({ ...prefixRange(prefix), prevKv: true, startRevision });
    stream.send(WatchRequest.encode(WatchRequest.create({ createRequest })));
    await nextResponse();
    await update();
    const written = await timed(async (latencies, startedMs) => {
      while (performance.now() < startedMs + 1000 * seconds) await update(latencies);
    });
    stream.cancel();
    return written;
  }

  /**
   * Checks that a server has as many pods as were created, and that each pod in a sample has its last acknowledged
   * value. Rejects otherwise.
   */
  async verify(client: LoadClient): Promise<void> {
    const pods = this.#pods.flat();
    const range = (request: Partial<RangeRequest>, check: (response: RangeResponse) => boolean) =>
      callUnary(client, {
        path: services.KV.Range.path,
        request: RangeRequest.encode(RangeRequest.create(request)),
        read: (bytes) => check(RangeResponse.decode(bytes)),
      });
    if (!(await range({ ...prefixRange(prefix), countOnly: true }, ({ count }) => count === pods.length)))
      throw new Error(`the server does not have the ${pods.length} pods that were created`);
    for (let i = 0; i < verifiedPods; i++) {
      const { key, value, modRevision } = i % 2 === 0 ? this.#random.pick(pods) : this.#choose(i % writersMax);
      const isLatest = ({ kvs: [kv] }: RangeResponse) =>
        kv?.modRevision === modRevision && Buffer.compare(kv.value, value) === 0;
      if (!(await range({ key }, isLatest)))
        throw new Error(`${key} does not have the value of revision ${modRevision}`);
    }
  }

  #create(writer: number): Pod {
    const pods = this.#pods[writer]!;
    const key = Buffer.from(
      `${prefix}team-${this.#random.below(50)}/pod-${this.#random.below(1e9)}-${writer}-${pods.length}`,
    );
    const pod = { key, value: values[0]!, modRevision: 0 };
    pods.push(pod);
    return pod;
  }

  #choose(writer: number): Pod {
    return this.#pods[writer]![this.#random.below(updatedPods)]!;
  }

  async #write(pod: Pod, writer: number): Promise<void> {
    pod.value = this.#random.pick(values);
    this.revision = await writeGuarded(this.#clients[writer % this.#clients.length]!, pod);
    if (this.revision <= pod.modRevision) throw new Error(`a transaction on ${pod.key} did not get a new revision`);
    pod.modRevision = this.revision;
  }
}

async function timed(run: (latencies: LatencyHistogram, startedMs: number) => Promise<void>): Promise<Written> {
  const latencies = new LatencyHistogram();
  const startedMs = performance.now();
  await run(latencies, startedMs);
  const { count } = latencies;
  const perSecond = (1000 * count) / (performance.now() - startedMs);
  return { count, perSecond, p50Ms: latencies.percentileMs(0.5), p99Ms: latencies.percentileMs(0.99) };
}

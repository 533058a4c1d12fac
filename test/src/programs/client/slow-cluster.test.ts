/** Tests that request IDs add neither traffic nor failures where a healthy cluster is merely slow. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { services, type Transport } from "@etcd-ts/client";
import { wireErrors } from "@etcd-ts/proto";
import { SimulatedCluster } from "./simulated-cluster.ts";

const turnMs = 10;

/** An uplink that all connections share equally. It buffers without limit, and does not slow responses. */
function openUplink(cluster: SimulatedCluster, bytesPerMs: number): Transport & { sentBytes: number } {
  const queues: { bytes: Buffer; deliver(bytes: Uint8Array): void }[] = [];
  const turn = (): void => {
    const busy = queues.filter(({ bytes }) => bytes.length > 0);
    const share = Math.floor((bytesPerMs * turnMs) / busy.length);
    for (const queue of busy) {
      queue.deliver(queue.bytes.subarray(0, share));
      queue.bytes = queue.bytes.subarray(share);
    }
    cluster.world.clock.setTimer(turnMs, turn);
  };
  turn();

  return {
    sentBytes: 0,
    async connect(target) {
      const stream = cluster.connect(target);
      const queue = { bytes: Buffer.alloc(0), deliver: stream.write.bind(stream) };
      queues.push(queue);
      stream.write = (bytes) => {
        this.sentBytes += bytes.length;
        queue.bytes = Buffer.concat([queue.bytes, bytes]);
        return true;
      };
      return stream;
    },
  };
}

/** Makes the cluster apply one put every `costMs`. Reads wait for earlier puts, and every call times out after 7 s. */
function limitThroughput(cluster: SimulatedCluster, costMs: number): void {
  let freeMs = 0;
  cluster.schedule = (call, handle) => {
    if (call.path === services.Requests.Position.path) return handle();
    freeMs = Math.max(freeMs, cluster.nowMs) + (call.path === services.KV.Put.path ? costMs : 0);

    const waitMs = freeMs - cluster.nowMs;
    const timeOut = () => call.fail({ code: wireErrors.timeout.grpc, message: wireErrors.timeout.text });
    cluster.world.clock.setTimer(Math.min(waitMs, 7_000), waitMs < 7_000 ? handle : timeOut);
  };
}

interface Load {
  readonly count: number;
  readonly sizeBytes: number;
  readonly bytesPerMs: number;
  /** The time between two puts. If it is set, the cluster needs twice as long for each. */
  readonly intervalMs?: number;
  readonly clientCount?: number;
  readonly timeoutMs?: number;
}

async function measure(load: Load, requestIds: boolean): Promise<{ sentBytes: number; failedCount: number }> {
  const { count, sizeBytes, bytesPerMs, intervalMs = 0, clientCount = 1, timeoutMs } = load;
  using cluster = await SimulatedCluster.start({ seed: 1, tokens: "none" });
  const transport = openUplink(cluster, bytesPerMs);
  const clients = Array.from({ length: clientCount }, () =>
    cluster.client(undefined, { requestIds, ports: { transport } }),
  );
  await cluster.finish(Promise.all(clients.map((client) => client.put("warm", ""))));
  if (intervalMs > 0) limitThroughput(cluster, 2 * intervalMs);

  const puts = Array.from({ length: count }, async (_, index) => {
    await cluster.sleep(index * intervalMs);
    await clients[index % clientCount]!.put(`key/${index}`, "x".repeat(sizeBytes), { timeoutMs });
  });
  const results = await cluster.finish(Promise.allSettled(puts), 60_000);
  return { sentBytes: transport.sentBytes, failedCount: results.filter(({ status }) => status === "rejected").length };
}

const overload = { count: 600, sizeBytes: 2_000, bytesPerMs: 100_000, intervalMs: 20 };
const loads: Record<string, Load> = {
  "many puts on a slow link": { count: 80, sizeBytes: 25_000, bytesPerMs: 250, timeoutMs: 13_000 },
  "one large put on a slow link": { count: 1, sizeBytes: 900_000, bytesPerMs: 150 },
  "twice the cluster's capacity, without deadlines": overload,
  "twice the cluster's capacity, from 50 clients": { ...overload, clientCount: 50, timeoutMs: 5_000 },
};

for (const [title, load] of Object.entries(loads)) {
  test(`request IDs cost at most a tenth more bytes, and no failures: ${title}`, async (t: TestContext) => {
    const plain = await measure(load, false);
    const named = await measure(load, true);

    const report = JSON.stringify({ plain, named });
    t.diagnostic(report);
    assert.ok(named.sentBytes <= 1.1 * plain.sentBytes && named.failedCount <= plain.failedCount, report);
  });
}

/** Stops a follower, lets it miss writes, and measures its return while another client keeps writing. */
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { PutRequest, services } from "@etcd-ts/proto";
import { type ClusterMember, type ProcessCluster, processFigures } from "@etcd-ts/test";
import { LatencyHistogram } from "../../generator/latency-histogram.ts";
import type { LoadClient } from "../../generator/load-client.ts";
import { connectWire } from "../../generator/wire-client.ts";

const storedValue = randomBytes(10_000);
const missedValue = randomBytes(500);
const writerCount = 256;
const bystanderIntervalMs = 5;
const returnMsMax = 300_000;
const idleCpuUsPerSecond = 100_000;

/** The events while the member is down. */
export interface Absence {
  readonly missedPuts: number;
  readonly restartsOthers?: boolean;
}

/** The figures that `measureReturn` returns, in order. */
export const figureNames = ["missed, MB", "sent, MB", "serves after, s", "put p99, ms", "read from disk, MB"];

/** Stores incompressible values, and waits until every member has them. */
export async function fill(cluster: ProcessCluster, storeMb: number): Promise<void> {
  const count = (storeMb * 1e6) / storedValue.length;
  await write(cluster, { count, keyOf: (at) => `stored/${at}`, value: storedValue });
  for (const member of cluster.members) await untilServing(member);
  await Promise.all(cluster.members.map(untilIdle));
}

/**
 * Measures one return, and leaves the cluster idle, with the store that it had before. "Sent" is all traffic on the
 * loopback interface. Rejects if a write fails.
 */
export async function measureReturn(cluster: ProcessCluster, absence: Absence): Promise<number[]> {
  const leader = await cluster.leader();
  const absent = cluster.members.find((member) => member !== leader)!;
  await absent.process!.stop();
  await write(cluster, { count: absence.missedPuts, keyOf: (at) => `missed/${at % 500}`, value: missedValue });

  for (const member of cluster.members.filter((one) => one !== absent)) {
    if (absence.restartsOthers) {
      await member.process!.stop();
      await cluster.run(member);
    }
    await untilIdle(member);
  }

  const figures = await measureStart(cluster, absent);
  await compact(cluster);
  return [(absence.missedPuts * missedValue.length) / 1e6, ...figures];
}

async function measureStart(cluster: ProcessCluster, absent: ClusterMember): Promise<number[]> {
  const client = await connectWire((await cluster.leader()).endpoint);
  try {
    await putP99MsDuring(client, sleep(1_000));

    const bytesBefore = loopbackBytes();
    const startMs = performance.now();
    const served = cluster.spawn(absent).then(() => untilServing(absent));
    const p99Ms = await putP99MsDuring(client, served);

    const sentMb = (loopbackBytes() - bytesBefore) / 1e6;
    return [sentMb, ((await served) - startMs) / 1000, p99Ms, diskReadBytes(absent) / 1e6];
  } finally {
    client.close();
  }
}

/** Drops the history of the missed puts, which would make each later start longer than the one before. */
async function compact(cluster: ProcessCluster): Promise<void> {
  const { client } = await cluster.leader();
  const { header } = await client.call("KV.Range", { key: Buffer.from("x") });
  await client.call("KV.Compact", { revision: header.revision, physical: true }, returnMsMax);
  await Promise.all(cluster.members.map(untilIdle));
}

async function write(cluster: ProcessCluster, puts: { count: number; keyOf(at: number): string; value: Uint8Array }) {
  const client = await connectWire((await cluster.leader()).endpoint);
  let next = 0;
  const writers = Array.from({ length: writerCount }, async () => {
    while (next < puts.count) await put(client, puts.keyOf(next++), puts.value);
  });
  await Promise.all(writers).finally(() => client.close());
}

/** Sends puts at a fixed rate, whether or not earlier ones have returned, so that a stall counts in full. */
async function putP99MsDuring(client: LoadClient, period: Promise<unknown>): Promise<number> {
  const latencies = new LatencyHistogram();
  const calls: Promise<unknown>[] = [];
  const failures: unknown[] = [];
  const timer = setInterval(() => {
    const startMs = performance.now();
    const call = put(client, "bystander", Uint8Array.of(1)).then(() => latencies.record(performance.now() - startMs));
    calls.push(call.catch((error: unknown) => failures.push(error)));
  }, bystanderIntervalMs);

  await period.finally(() => clearInterval(timer));
  await Promise.all(calls);
  if (failures.length > 0) throw failures[0];
  return latencies.percentileMs(0.99);
}

function put(client: LoadClient, key: string, value: Uint8Array): Promise<void> {
  const request = PutRequest.encode(PutRequest.create({ key: Buffer.from(key), value }));
  return new Promise((resolve, reject) => {
    client.unary(services.KV.Put.path, request, (error) => (error === undefined ? resolve() : reject(error)));
  });
}

/** Resolves with the time of the member's first successful linearizable read. */
async function untilServing({ name, clientUrl }: ClusterMember): Promise<number> {
  for (const endMs = performance.now() + returnMsMax; performance.now() < endMs; await sleep(20)) {
    const request = { method: "POST", body: '{"key":"eA=="}', signal: AbortSignal.timeout(300) };
    const response = await fetch(`${clientUrl}/v3/kv/range`, request).catch(() => undefined);
    if (response?.ok === true) return performance.now();
  }
  throw new Error(`${name} does not serve`);
}

/** Waits for the work that follows a start or a burst. Only here do members share their cores and disk. */
async function untilIdle({ name, process }: ClusterMember): Promise<void> {
  for (const endMs = performance.now() + returnMsMax; performance.now() < endMs; ) {
    const beforeUs = processFigures(process!.pid).cpuUs;
    await sleep(1_000);
    if (processFigures(process!.pid).cpuUs - beforeUs < idleCpuUsPerSecond) return;
  }
  throw new Error(`${name} stays busy`);
}

function loopbackBytes(): number {
  return Number(/\blo:\s*(\d+)/.exec(readFileSync("/proc/net/dev", "utf8"))?.[1]);
}

/** Returns how much a member has read since its start that was not in the page cache. */
function diskReadBytes({ process }: ClusterMember): number {
  return Number(/^read_bytes: (\d+)/m.exec(readFileSync(`/proc/${process!.pid}/io`, "utf8"))?.[1]);
}

/**
 * Compares etcd client libraries by the CPU time that one call costs the calling process. Each client runs in its own
 * process against one server, with a fixed number of concurrent calls. The first second of each load is not counted.
 */
import { fork } from "node:child_process";
import { fileURLToPath } from "node:url";
import { EtcdClient } from "@etcd-ts/client";
import { EtcdClient as GrpcJsClient, ServerProcess } from "@etcd-ts/test";
import { Etcd3 } from "etcd3";

/** The two calls that are benchmarked for each client. */
interface Racer {
  put(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<unknown>;
}

/** The throughput and CPU time of one client library under one load. */
export interface RaceResult {
  readonly client: string;
  readonly load: string;
  readonly callsPerSecond: number;
  readonly cpuMicrosPerCall: number;
}

const racers: Readonly<Record<string, (endpoint: string) => Racer>> = {
  "@etcd-ts/client": (endpoint) => new EtcdClient({ endpoints: endpoint }),
  etcd3: (endpoint) => {
    const client = new Etcd3({ hosts: `http://${endpoint}` });
    return { put: (key, value) => client.put(key).value(value).exec(), get: (key) => client.get(key).string() };
  },
  "@grpc/grpc-js": (endpoint) => {
    const client = new GrpcJsClient(endpoint);
    return {
      put: (key, value) => client.call("KV.Put", { key: Buffer.from(key), value: Buffer.from(value) }),
      get: (key) => client.call("KV.Range", { key: Buffer.from(key) }),
    };
  },
};
const value = "x".repeat(256);
const warmUpMs = 1_000;

async function raceOne({
  client,
  endpoint,
  seconds,
}: {
  client: string;
  endpoint: string;
  seconds: number;
}): Promise<RaceResult[]> {
  const racer = racers[client]!(endpoint);
  const results: RaceResult[] = [];
  for (const [load, width, call] of [
    ["put, 64 at a time", 64, (index: number) => racer.put(`race/${index % 1000}`, value)],
    ["get, 64 at a time", 64, (index: number) => racer.get(`race/${index % 1000}`)],
    ["get, 1 at a time", 1, (index: number) => racer.get(`race/${index % 1000}`)],
  ] as const) {
    let count = 0;
    let isOver = false;
    const work = Array.from({ length: width }, async () => {
      while (!isOver) await call(count++);
    });
    await new Promise((resolve) => setTimeout(resolve, warmUpMs));
    const startCount = count;
    const startCpu = process.cpuUsage();
    const startMs = performance.now();
    await new Promise((resolve) => setTimeout(resolve, 1000 * seconds));
    const { user, system } = process.cpuUsage(startCpu);
    const calls = count - startCount;
    const callsPerSecond = (1000 * calls) / (performance.now() - startMs);
    isOver = true;
    await Promise.all(work);
    results.push({ client, load, callsPerSecond, cpuMicrosPerCall: (user + system) / calls });
  }
  return results;
}

/** Benchmarks all clients against a server of the given binary, and prints a table. */
export async function raceClients(binary: string, seconds: number): Promise<void> {
  const server = await ServerProcess.start({ binary });
  const results: RaceResult[] = [];
  for (const client of Object.keys(racers)) {
    const child = fork(fileURLToPath(import.meta.url), [client, server.endpoint, String(seconds)]);
    results.push(
      ...(await new Promise<RaceResult[]>((resolve) =>
        child.once("message", (found) => resolve(found as RaceResult[])),
      )),
    );
  }
  await server.stop();
  console.log("| load | client | calls per second | client CPU µs/call | × |\n| --- | --- | --- | --- | --- |");
  for (const { client, load, callsPerSecond, cpuMicrosPerCall } of results.toSorted((a, b) =>
    b.load.localeCompare(a.load),
  )) {
    const own = results.find((other) => other.load === load && other.client === "@etcd-ts/client")!;
    const figures = [Math.round(callsPerSecond).toLocaleString("en"), cpuMicrosPerCall.toFixed(1)];
    console.log(`| ${[load, client, ...figures, (cpuMicrosPerCall / own.cpuMicrosPerCall).toFixed(1)].join(" | ")} |`);
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [, , client = "", endpoint = "", seconds = "3"] = process.argv;
  process.send!(await raceOne({ client, endpoint, seconds: Number(seconds) }), () => process.exit(0));
}

/**
 * `npm run bench -- disks [--etcd BINARY] [--only NAME,…] [--seconds S] [--rounds N] [--together]`: latency and
 * throughput of three members with slow disks or long links, through all endpoints. It needs `strace`.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { PutRequest, RangeRequest, services } from "@etcd-ts/proto";
import { numberOption, parseOptions } from "@etcd-ts/test";
import { LatencyHistogram } from "../../generator/latency-histogram.ts";
import type { LoadClient } from "../../generator/load-client.ts";
import { connectWire } from "../../generator/wire-client.ts";
import { runCommand } from "../../measuring/command.ts";
import { brief, markdownTable } from "../../measuring/comparison.ts";
import { median } from "../../measuring/median.ts";
import { type Slowness, withSlowCluster } from "./slow-cluster.ts";

const scenarios: Readonly<Record<string, Slowness>> = {
  healthy: { fsyncMs: [2, 2, 2] },
  "slow-leader": { fsyncMs: [100, 2, 2] },
  "slow-follower": { fsyncMs: [2, 100, 2] },
  "stalling-leader": { fsyncMs: [2, 2, 2], stalling: 0 },
  "stalling-follower": { fsyncMs: [2, 2, 2], stalling: 1 },
  "all-slow": { fsyncMs: [10, 10, 10] },
  distant: { fsyncMs: [2, 2, 2], roundTripMs: 40 },
};

const figureNames = ["put p99, ms", "get p99, ms", "puts/s", "errors"];
const lightPerSecond = 50;
const writerCount = 64;
const keyCount = 500;
const value = new Uint8Array(2048);

/** Makes a request, and resolves with whether it succeeded. `client` selects the endpoint. */
type Call = (client: number) => Promise<boolean>;

/** Runs the benchmark, prints the medians of its rounds, and returns the exit code. */
export function main(args: readonly string[], binary: string): Promise<number> {
  return runCommand(async () => {
    const options = parseOptions(args, ["etcd", "only", "seconds", "rounds", "together"]);
    const { etcd, only } = options;
    const seconds = numberOption(options, "seconds", 10);
    const rounds = numberOption(options, "rounds", 3);
    if (seconds === 0 || rounds === 0) throw new Error("--seconds and --rounds must be positive");

    const known = Object.keys(scenarios);
    const names = typeof only === "string" ? only.split(",") : known;
    if (!names.every((name) => known.includes(name))) throw new Error(`--only takes any of ${known.join(",")}`);

    const servers = [{ server: "etcd-ts", path: binary }];
    if (typeof etcd === "string") servers.push({ server: "etcd", path: etcd });
    const rows = names.flatMap((name) => servers.map((server) => ({ name, ...server, runs: [] as number[][] })));

    const groups = options["together"]
      ? names.map((name) => rows.filter((row) => row.name === name))
      : rows.map((row) => [row]);

    for (let round = 1; round <= rounds; round++) {
      for (const group of groups) {
        const figures = await measureTogether(group, seconds);
        for (const [at, { name, server, runs }] of group.entries()) {
          console.error(`round ${round}, ${name}, ${server}: ${figures[at]!.map(brief).join("  ")}`);
          runs.push(figures[at]!);
        }
      }
    }

    const mediansOf = (runs: number[][]) => figureNames.map((_, at) => brief(median(runs.map((run) => run[at]!))!));
    const cells = rows.map(({ name, server, runs }) => [name, server, ...mediansOf(runs)]);
    console.log(markdownTable(["scenario", "server", ...figureNames], cells));
  });
}

/** Starts a cluster for each row, and then measures all of them at the same time. */
function measureTogether(
  [row, ...rest]: readonly { name: string; path: string }[],
  seconds: number,
  started: readonly (readonly string[])[] = [],
): Promise<number[][]> {
  if (row === undefined) return Promise.all(started.map((endpoints) => measure(endpoints, seconds)));

  return withSlowCluster(row.path, scenarios[row.name]!, (endpoints) =>
    measureTogether(rest, seconds, [...started, endpoints]),
  );
}

/** Warms a cluster up, and returns the figures that `figureNames` lists. */
async function measure(endpoints: readonly string[], seconds: number): Promise<number[]> {
  const clients: LoadClient[] = await Promise.all(endpoints.map((endpoint) => connectWire(endpoint)));
  let count = 0;
  let errors = 0;

  const callOf =
    (path: string, encode: (key: Uint8Array) => Uint8Array): Call =>
    (client) =>
      new Promise((resolve) => {
        clients[client % clients.length]!.unary(path, encode(Buffer.from(`key${count++ % keyCount}`)), (error) => {
          if (error !== undefined) errors++;
          resolve(error === undefined);
        });
      });
  const put = callOf(services.KV.Put.path, (key) => PutRequest.encode(PutRequest.create({ key, value })));
  const get = callOf(services.KV.Range.path, (key) => RangeRequest.encode(RangeRequest.create({ key })));

  try {
    await throughputOf(async (client) => (await put(client)) && get(client), seconds / 2);
    const throughput = await throughputOf(put, seconds);

    // After saturation, a member first works off its backlog and collects its garbage.
    await Promise.all([p99MsOf(put, seconds / 3), p99MsOf(get, seconds / 3)]);
    const latencies = await Promise.all([p99MsOf(put, seconds), p99MsOf(get, seconds)]);
    return [...latencies, throughput, errors];
  } finally {
    for (const client of clients) client.close();
  }
}

/** Sends requests at a fixed rate, whether or not earlier ones have returned, so that a stall counts in full. */
async function p99MsOf(call: Call, seconds: number): Promise<number> {
  const latencies = new LatencyHistogram();
  const calls = Array.from({ length: seconds * lightPerSecond }, async (_, at) => {
    await sleep((at * 1000) / lightPerSecond);
    const startMs = performance.now();
    await call(at);
    latencies.record(performance.now() - startMs);
  });

  await Promise.all(calls);
  return latencies.percentileMs(0.99);
}

/** Returns the successful requests per second of clients that each use the endpoints in turn, as etcd's client does. */
async function throughputOf(call: Call, seconds: number): Promise<number> {
  const endMs = performance.now() + seconds * 1000;
  let count = 0;
  const writers = Array.from({ length: writerCount }, async (_, first) => {
    for (let at = first; performance.now() < endMs; at++) if (await call(at)) count++;
  });

  await Promise.all(writers);
  return count / seconds;
}

/**
 * Sends a fixed number of puts or paginated reads from closed-loop clients, with etcd's `benchmark` tool or with our
 * own client.
 */
import { randomBytes, randomInt } from "node:crypto";
import { RangeRequest, services } from "@etcd-ts/proto";
import type { ProcessCluster } from "@etcd-ts/test";
import { LatencyHistogram } from "../../generator/latency-histogram.ts";
import { callUnary } from "../../generator/load-client.ts";
import { keyOf, putRequest } from "../../generator/requests.ts";
import { runBenchmarkTool } from "../../measuring/benchmark-tool.ts";
import { connectWithMutualTls, sharedCertificate } from "./mutual-tls.ts";

/** Puts of random values to random keys, or reads of the first page of all keys. Each client has its own connection. */
export type SimpleLoad = { readonly clients: number; readonly total: number } & (
  | { readonly kind: "put"; readonly valueBytes: number; readonly keyCount: number }
  | { readonly kind: "page"; readonly limit: number }
);

/** The result of a load, as its clients saw it. */
export interface LoadResult {
  readonly operations: number;
  readonly throughput: number;
  readonly p99Ms: number;
}

/**
 * A load of puts to one key, which each client watches. `total` is the number of events. Only etcd's `benchmark` tool
 * can send this load.
 */
export interface WatchLoad {
  readonly kind: "watch";
  readonly clients: number;
  readonly total: number;
  readonly valueBytes: number;
}

/** Runs a load with the `benchmark` program at `tool`. Rejects if any request fails. */
export async function runTool(
  cluster: ProcessCluster,
  load: (SimpleLoad | WatchLoad) & { tool: string },
): Promise<LoadResult> {
  const { ca, cert, key } = await sharedCertificate();
  const args = [
    ...[`--cacert=${ca}`, `--cert=${cert}`, `--key=${key}`, `--conns=${load.clients}`, `--clients=${load.clients}`],
    `--endpoints=${cluster.members.map(({ clientUrl }) => clientUrl).join(",")}`,
    ...commandOf(load),
  ];
  return { operations: load.total, ...(await runBenchmarkTool(load.tool, args)) };
}

function commandOf(load: SimpleLoad | WatchLoad): string[] {
  if (load.kind === "page") return ["range", "", "--prefix", `--limit=${load.limit}`, `--total=${load.total}`];
  const size = `--val-size=${load.valueBytes}`;
  if (load.kind === "put")
    return ["put", "--key-size=8", size, `--key-space-size=${load.keyCount}`, `--total=${load.total}`];
  const puts = [`--put-total=${Math.ceil(load.total / load.clients)}`, "--put-rate=1000000"];
  return ["watch-latency", size, `--streams=${load.clients}`, "--watchers-per-stream=1", ...puts];
}

/** Runs a load with our own client. Rejects if any request fails. */
export async function runClient(cluster: ProcessCluster, load: SimpleLoad): Promise<LoadResult> {
  const { members } = cluster;
  const connect = (_: unknown, i: number) => connectWithMutualTls(members[i % members.length]!.endpoint);
  const clients = await Promise.all(Array.from({ length: load.clients }, connect));
  const path = load.kind === "put" ? services.KV.Put.path : services.KV.Range.path;
  const nextRequest = requestsOf(load);
  const latencies = new LatencyHistogram();
  const startedMs = performance.now();
  let left = load.total;
  try {
    const loops = clients.map(async (client) => {
      while (left-- > 0) {
        const sentMs = performance.now();
        await callUnary(client, { path, request: nextRequest(), read: () => {} });
        latencies.record(performance.now() - sentMs);
      }
    });
    await Promise.all(loops);
  } finally {
    for (const client of clients) client.close();
  }
  const throughput = (1000 * load.total) / (performance.now() - startedMs);
  return { operations: load.total, throughput, p99Ms: latencies.percentileMs(0.99) };
}

function requestsOf(load: SimpleLoad): () => Uint8Array {
  if (load.kind === "put") {
    const value = randomBytes(load.valueBytes);
    return () => putRequest(keyOf(randomInt(load.keyCount)), value);
  }
  const everything = Uint8Array.of(0);
  const page = RangeRequest.encode(RangeRequest.create({ key: everything, rangeEnd: everything, limit: load.limit }));
  return () => page;
}

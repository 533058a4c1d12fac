/**
 * `npm run bench -- quotas`: measures how much 1,000 quotas and 1,000 rate limits slow down puts, how long `usage`
 * takes on a large store, and the latency of concurrent puts.
 * `--baseline BINARY` adds another release, to show what the feature costs when no quota or rate limit is set.
 */
import { parseArgs } from "node:util";
import { EtcdClient } from "@etcd-ts/client";
import { PutRequest, RequestOp, services } from "@etcd-ts/proto";
import { processFigures, type ServerProcess } from "@etcd-ts/test";
import { callUnary } from "../../generator/load-client.ts";
import { putRequest, valueOfSize } from "../../generator/requests.ts";
import { connectWire } from "../../generator/wire-client.ts";
import { median } from "../../measuring/median.ts";
import { startServer } from "../../measuring/servers.ts";

const { KV, Quota } = services;
const ruleCount = 1_000;
const unreached = 2 * 10 ** 9;
const encoder = new TextEncoder();
const prefixOf = (number: number) => `/registry/tenants/tenant-${String(number % ruleCount).padStart(4, "0")}/`;
const keyOf = (number: number) => encoder.encode(`${prefixOf(number)}key-${number}`);

/** Runs the quota benchmarks and returns the exit code. */
export async function main(args: string[], ours: string): Promise<number> {
  const text = (preset: string) => ({ type: "string", default: preset }) as const;
  const options = {
    only: text(""),
    baseline: text(""),
    rounds: text("9"),
    puts: text("50000"),
    keys: text("1000000"),
    "value-bytes": text("256"),
  };
  const { values } = parseArgs({ args, options });
  const rounds = Number(values.rounds);
  const puts = Number(values.puts);
  const keys = Number(values.keys);
  const valueBytes = Number(values["value-bytes"]);
  if (![rounds, puts, keys, valueBytes].every((number) => number > 0) || !["", "puts", "usage"].includes(values.only)) {
    console.error("--rounds, --puts, --keys and --value-bytes must be positive, and --only must be puts or usage");
    return 1;
  }
  if (values.only !== "usage") await comparePuts({ ours, baseline: values.baseline }, { rounds, puts });
  if (values.only !== "puts") await measureUsage(ours, { keys, valueBytes });
  return 0;
}

async function comparePuts(
  { ours, baseline }: { ours: string; baseline: string },
  { rounds, puts }: { rounds: number; puts: number },
): Promise<void> {
  const binaries = { "no rules": ours, "1,000 quotas and limits": ours, ...(baseline === "" ? {} : { baseline }) };
  const sides: { name: string; server: ServerProcess; results: { perSecond: number; cpuUs: number }[] }[] = [];
  try {
    for (const [name, binary] of Object.entries(binaries))
      sides.push({ name, server: await startServer(binary), results: [] });
    await setRules(sides[1]!.server);
    for (const { server } of sides) await runPuts(server, puts);
    for (let round = 0; round < rounds; round++)
      for (const side of round % 2 === 0 ? sides : sides.toReversed())
        side.results.push(await runPuts(side.server, puts));
  } finally {
    for (const { server } of sides) await server.stop();
  }
  const medianOf = (at: number, figure: "perSecond" | "cpuUs") => median(sides[at]!.results.map((one) => one[figure]))!;
  console.log("| server | puts per second | of no rules | CPU µs per put |\n| --- | --- | --- | --- |");
  for (const [at, { name }] of sides.entries()) {
    const share = ((100 * medianOf(at, "perSecond")) / medianOf(0, "perSecond")).toFixed(1);
    console.log(
      `| ${name} | ${Math.round(medianOf(at, "perSecond"))} | ${share} % | ${medianOf(at, "cpuUs").toFixed(2)} |`,
    );
  }
}

/**
 * Sets quotas and rate limits so that every put of the load counts against one quota and one rate limit, but never
 * exceeds either.
 */
async function setRules({ endpoint }: ServerProcess): Promise<void> {
  using client = new EtcdClient({ endpoints: endpoint });
  const calls = Array.from({ length: ruleCount }, (_, at) => [
    client.call(Quota.QuotaSet, { prefix: encoder.encode(prefixOf(at)), maxBytes: unreached, maxKeys: unreached }),
    client.call(Quota.RateLimitSet, { name: at === 0 ? "127.0.0.1" : `user-${at}`, writes: unreached }),
  ]);
  await Promise.all(calls.flat());
}

/** Sends puts from 256 closed-loop clients on 8 connections. */
async function runPuts({ endpoint, pid }: ServerProcess, total: number): Promise<{ perSecond: number; cpuUs: number }> {
  const connections = await Promise.all(Array.from({ length: 8 }, () => connectWire(endpoint)));
  const value = valueOfSize(256);
  const requests = Array.from({ length: total }, () => putRequest(keyOf(Math.floor(Math.random() * 100_000)), value));
  const startedMs = performance.now();
  const cpuBeforeUs = processFigures(pid).cpuUs;
  const loops = Array.from({ length: 256 }, async (_, at) => {
    for (let request = requests.pop(); request !== undefined; request = requests.pop())
      await callUnary(connections[at % connections.length]!, { path: KV.Put.path, request, read() {} });
  });
  await Promise.all(loops);
  const perSecond = (1000 * total) / (performance.now() - startedMs);
  for (const connection of connections) connection.close();
  return { perSecond, cpuUs: (processFigures(pid).cpuUs - cpuBeforeUs) / total };
}

async function measureUsage(binary: string, { keys, valueBytes }: { keys: number; valueBytes: number }): Promise<void> {
  const server = await startServer(binary);
  try {
    using client = new EtcdClient({ endpoints: server.endpoint });
    await fill(client, { keys, valueBytes });
    // A physical compaction waits until the backend has committed the keys that `fill` wrote.
    await client.call(KV.Compact, { revision: 1, physical: true });
    const operations = {
      "nothing, for 1 s": () => new Promise((resolve) => setTimeout(resolve, 1_000)),
      "usage --depth 3": () => client.call(Quota.Usage, { depth: 3 }),
      "usage with very many directories": () => client.call(Quota.Usage, { depth: 64, separator: encoder.encode("0") }),
      "quota set on all keys": () => client.call(Quota.QuotaSet, { maxKeys: unreached }),
    };
    console.log(`\n${keys} keys with values of ${valueBytes} bytes\n`);
    console.log("| operation | ms | puts meanwhile | slowest put, ms |\n| --- | --- | --- | --- |");
    for (const [name, operation] of Object.entries(operations)) {
      const { tookMs, latenciesMs } = await whilePutting(client, operation);
      console.log(
        `| ${name} | ${Math.round(tookMs)} | ${latenciesMs.length} | ${Math.max(...latenciesMs).toFixed(1)} |`,
      );
    }
  } finally {
    await server.stop();
  }
}

async function fill(client: EtcdClient, { keys, valueBytes }: { keys: number; valueBytes: number }): Promise<void> {
  const value = valueOfSize(valueBytes);
  const perTxn = Math.max(1, Math.min(128, Math.floor(2 ** 20 / valueBytes)));
  let next = 0;
  const put = () => RequestOp.create({ requestPut: PutRequest.create({ key: keyOf(next++), value }) });
  const loops = Array.from({ length: 8 }, async () => {
    while (next < keys)
      await client.call(KV.Txn, { success: Array.from({ length: Math.min(perTxn, keys - next) }, put) });
  });
  await Promise.all(loops);
}

/**
 * Runs an operation while one client puts continuously. Returns the operation's duration and the latencies of the puts.
 */
async function whilePutting(
  client: EtcdClient,
  operation: () => Promise<unknown>,
): Promise<{ tookMs: number; latenciesMs: number[] }> {
  const latenciesMs: number[] = [];
  const startedMs = performance.now();
  const running = { tookMs: -1 };
  const done = operation().finally(() => {
    running.tookMs = performance.now() - startedMs;
  });
  while (running.tookMs < 0) {
    const sentMs = performance.now();
    await client.put("probe", "x");
    latenciesMs.push(performance.now() - sentMs);
  }
  await done;
  return { tookMs: running.tookMs, latenciesMs };
}

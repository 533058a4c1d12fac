/**
 * `node bench/dist/features/replica-lag.js [--rate 5000] [--seconds 20] [--members 1]`: how long a put takes from its
 * acknowledgement by the primary until a replica serves it, with a folder archive and default settings. `--members` is
 * the size of the replica cluster. The exit code is 1 if the lag exceeds 3 s, a put fails, or less than 98 % of the
 * rate is reached.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { EtcdClient, services } from "@etcd-ts/client";
import { bin, numberOption, type ProcessCluster, parseOptions } from "@etcd-ts/test";
import { startCalls } from "../generator/call-load.ts";
import { Meter } from "../generator/meter.ts";
import { keyOf, putRequest, valueOfSize } from "../generator/requests.ts";
import { connectWire } from "../generator/wire-client.ts";
import { cpuUsOf, startCluster } from "../measuring/servers.ts";

const binary = bin("etcd");
const options = parseOptions(process.argv.slice(2), ["rate", "seconds", "members"]);
const rate = numberOption(options, "rate", 5_000);
const seconds = numberOption(options, "seconds", 20);
const lagMsMax = 3_000;
const sampleMs = 20;

/**
 * Samples the primary's revision repeatedly. Returns the times that the replica took to reach those revisions, in
 * ascending order.
 */
async function sampleLags(primary: EtcdClient, replica: EtcdClient): Promise<number[]> {
  const revisionOf = async (client: EtcdClient) =>
    (await client.call(services.KV.Range, { key: keyOf(0), serializable: true })).header?.revision ?? 0;
  const waiting: { revision: number; atMs: number }[] = [];
  const lagsMs: number[] = [];
  const endMs = performance.now() + seconds * 1_000;
  while (performance.now() < endMs || waiting.length > 0) {
    if (performance.now() > endMs + 60_000) throw new Error("the replica did not catch up within a minute");
    if (performance.now() < endMs) waiting.push({ atMs: performance.now(), revision: await revisionOf(primary) });
    const reached = await revisionOf(replica);
    while (waiting[0] !== undefined && waiting[0].revision <= reached)
      lagsMs.push(performance.now() - waiting.shift()!.atMs);
    await sleep(sampleMs);
  }
  return lagsMs.sort((a, b) => a - b);
}

async function measure(primary: ProcessCluster, replica: ProcessCluster): Promise<boolean> {
  const connection = await connectWire(primary.members[0]!.endpoint);
  const clients = [primary, replica].map(({ members }) => new EtcdClient({ endpoints: members.at(-1)!.endpoint }));
  const meter = new Meter();
  const value = valueOfSize(256);
  let count = 0;
  const next = () => ({ path: services.KV.Put.path, request: putRequest(keyOf(count++), value) });
  const cpuBeforeUs = cpuUsOf(replica);
  meter.open();
  const stop = startCalls([connection], { clients: 256, next, meter, perSecond: rate });
  const lagsMs = await sampleLags(clients[0]!, clients[1]!);
  const { operations, seconds: tookSeconds, errors } = meter.close();
  stop();
  await Promise.all([connection, ...clients].map((client) => client.close()));
  const medianMs = lagsMs[lagsMs.length >> 1]!;
  const maxMs = lagsMs.at(-1)!;
  const load = `${Math.round(operations / tookSeconds)} puts/s, ${errors} errors`;
  const cpu = `${((cpuUsOf(replica) - cpuBeforeUs) / operations).toFixed(1)} µs of replica CPU time per put`;
  console.log(
    `${load}: lag median ${Math.round(medianMs)} ms, maximum ${Math.round(maxMs)} ms (limit ${lagMsMax}); ${cpu}`,
  );
  return maxMs <= lagMsMax && errors === 0 && operations / tookSeconds >= 0.98 * rate;
}

const folder = mkdtempSync(join(tmpdir(), "etcd-replica-lag-"));
const clusters: ProcessCluster[] = [];
try {
  clusters.push(await startCluster(binary, { flags: ["--backup-url", `file://${folder}`] }));
  const members = numberOption(options, "members", 1);
  clusters.push(await startCluster(binary, { members, flags: ["--replica-of", `file://${folder}`] }));
  process.exitCode = (await measure(clusters[0]!, clusters[1]!)) ? 0 : 1;
} finally {
  for (const cluster of clusters) await cluster.stop();
  rmSync(folder, { recursive: true, force: true });
}

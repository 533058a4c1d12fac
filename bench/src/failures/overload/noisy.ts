/**
 * The noisy neighbour benchmark: three members, a client that lists everything in a loop, one that never reads its
 * watches, and a well-behaved client whose puts and leases are measured. That client must be unaffected. The noisy
 * clients run at the lowest CPU priority, because real ones would run on other machines.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { setPriority } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { services } from "@etcd-ts/proto";
import {
  Bystander,
  describeBystander,
  loopbackPlace,
  ProcessCluster,
  processFigures,
  type ServerProcess,
} from "@etcd-ts/test";
import { LatencyHistogram } from "../../generator/latency-histogram.ts";
import type { LoadClient } from "../../generator/load-client.ts";
import { connectWire } from "../../generator/wire-client.ts";
import { indexOfLeader } from "../../measuring/servers.ts";
import { ask, inParallel, mebibytes, putRandom } from "./calls.ts";
import { MemoryCap } from "./memory-cap.ts";
import type { NeighbourPlan, NeighbourReport } from "./neighbours.ts";

const leaseCount = 10;
const leaseTtlSeconds = 3;
const putTimeoutMs = 5_000;

/** The parameters of one run: the server binary, its memory cap, and the size of the load. */
export interface NoisyRun extends Omit<NeighbourPlan, "endpoints"> {
  readonly binary: string;
  readonly flags: readonly string[];
  readonly capBytes: number | undefined;
  readonly dataBytes: number;
  readonly valueBytes: number;
  readonly seconds: number;
}

/** Runs the benchmark, prints its figures, and resolves with whether the cluster met the targets. */
export async function runNoisy(run: NoisyRun): Promise<boolean> {
  const caps: MemoryCap[] = [];
  const place = async () => {
    if (run.capBytes === undefined) return loopbackPlace();
    const cap = new MemoryCap(run.capBytes);
    caps.push(cap);
    return { ...(await loopbackPlace()), via: cap.via };
  };
  const cluster = new ProcessCluster({ binary: run.binary, flags: run.flags, place });

  const cleanUp = async () => {
    await cluster.stop();
    for (const cap of caps.splice(0)) cap.remove();
  };
  // Clean up on a signal too, because the cgroups and data directories would otherwise outlive an interrupted run.
  const onSignal = () => void cleanUp().finally(() => process.exit(1));
  process.on("SIGINT", onSignal).on("SIGTERM", onSignal);

  try {
    for (const name of ["m1", "m2", "m3"]) await cluster.plan(name);
    await cluster.runAll();
    return await measure(cluster.processes, run);
  } finally {
    await cleanUp();
    process.off("SIGINT", onSignal).off("SIGTERM", onSignal);
  }
}

async function measure(members: readonly ServerProcess[], run: NoisyRun): Promise<boolean> {
  const peak = { rssBytes: 0, ownBytes: 0 };
  const sampler = setInterval(() => {
    for (const { rssBytes, ownBytes } of members.map(({ pid }) => processFigures(pid))) {
      peak.rssBytes = Math.max(peak.rssBytes, rssBytes);
      peak.ownBytes = Math.max(peak.ownBytes, ownBytes);
    }
  }, 200).unref();
  const client = await connectWire(members[await indexOfLeader(members)]!.endpoint);
  const term = () => inTime(ask(client, services.Maintenance.Status).then(({ raftTerm }) => Number(raftTerm)));
  await inParallel(Math.ceil(run.dataBytes / run.valueBytes), (i) => putRandom(client, `/data/${i}`, run.valueBytes));
  await putFor(client, 3);
  const termBefore = await term();
  const stopLeases = await holdLeases(client);
  const endpoints = members.map(({ endpoint }) => endpoint);
  const bystander = await Bystander.start({ endpoints });
  const alone = await putFor(client, run.seconds / 2);
  const plan: NeighbourPlan = { ...run, endpoints };
  const neighbours = fork(new URL("neighbours.js", import.meta.url), [JSON.stringify(plan)]);
  await once(neighbours, "message");
  setPriority(neighbours.pid!, 19);
  const noisy = await putFor(client, run.seconds);
  neighbours.send("report");
  const [report] = (await once(neighbours, "message")) as [NeighbourReport];
  const lost = await stopLeases();
  const termAfter = await term();
  const witnessed = await bystander.stop();
  clearInterval(sampler);
  client.close();
  const killed = members.filter(({ alive }) => !alive).length;
  const ratio = noisy.p99Ms / alone.p99Ms;
  console.log(`  puts alone: ${alone.text}\n  puts with neighbours: ${noisy.text}\n  p99 ratio: ${ratio.toFixed(2)}`);
  const elections = termAfter === undefined || termBefore === undefined ? "unknown" : termAfter - termBefore;
  console.log(`  new terms: ${elections}; leases lost: ${lost} of ${leaseCount}; members killed: ${killed}`);
  console.log(`  peak memory of a member: ${mebibytes(peak.rssBytes)} resident, ${mebibytes(peak.ownBytes)} anonymous`);
  console.log(`  ${[describeBystander(witnessed), ...witnessed.problems].join("\n    ")}`);
  console.log(`  neighbours: ${report.lists} lists completed, ${mebibytes(report.bytes)} received`);
  for (const [error, count] of Object.entries(report.errors)) console.log(`    ${count} × ${error}`);
  if (report.bytes === 0)
    console.log("  no list got as far as sending data: raise --seconds, or use a quieter machine");
  const fits = peak.rssBytes <= (run.capBytes ?? Number.POSITIVE_INFINITY);
  const isUndisturbed = witnessed.problems.length === 0;
  return isUndisturbed && ratio <= 3 && noisy.failures === 0 && elections === 0 && lost === 0 && killed === 0 && fits;
}

/** Resolves with the result, or with undefined after a failure or a timeout. */
function inTime<T>(result: Promise<T>): Promise<T | undefined> {
  return Promise.race([result.catch(() => undefined), sleep(putTimeoutMs, undefined, { ref: false })]);
}

/** Puts one small value at a time, with a pause of 2 ms, and returns the latencies. */
async function putFor(client: LoadClient, seconds: number) {
  const latencies = new LatencyHistogram();
  let failures = 0;
  for (const endMs = performance.now() + 1000 * seconds; performance.now() < endMs; await sleep(2)) {
    const startedMs = performance.now();
    if ((await inTime(putRandom(client, "/quiet", 256))) === undefined) failures++;
    latencies.record(performance.now() - startedMs);
  }
  const p50Ms = latencies.percentileMs(0.5);
  const p99Ms = latencies.percentileMs(0.99);
  const text = `${latencies.count}, ${failures} failed, p50 ${p50Ms.toFixed(2)} ms, p99 ${p99Ms.toFixed(2)} ms`;
  return { p99Ms, failures, text };
}

/**
 * Keeps leases alive until the returned function is called, which resolves with the number of leases that were lost.
 */
async function holdLeases(client: LoadClient): Promise<() => Promise<number>> {
  const { LeaseGrant, LeaseKeepAlive, LeaseTimeToLive } = services.Lease;
  const grants = Array.from({ length: leaseCount }, () => ask(client, LeaseGrant, { ttl: leaseTtlSeconds }));
  const ids = (await Promise.all(grants)).map(({ id }) => id);
  const stream = client.bidi(LeaseKeepAlive.path, { onMessage() {}, onEnd() {} });
  const renew = () => {
    for (const id of ids) stream.send(LeaseKeepAlive.request.encode({ id }));
  };
  const timer = setInterval(renew, (1000 * leaseTtlSeconds) / 3).unref();
  return async () => {
    const found = await Promise.all(ids.map((id) => inTime(ask(client, LeaseTimeToLive, { id }))));
    clearInterval(timer);
    return found.filter((lease) => lease === undefined || lease.ttl < 0).length;
  };
}

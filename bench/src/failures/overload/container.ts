/**
 * The container benchmark: one member with default flags in a small cgroup. Clients that read promptly watch a large
 * delete with previous values, live and from the history, and then bursts of large puts. Another client renews a short
 * lease throughout.
 */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { PutRequest, RequestOp, services, WatchCreateRequest, WatchRequest } from "@etcd-ts/proto";
import { processFigures, ServerProcess } from "@etcd-ts/test";
import type { LoadClient } from "../../generator/load-client.ts";
import { scanWatchResponse } from "../../generator/watch-scan.ts";
import { connectWire } from "../../generator/wire-client.ts";
import { ask, inParallel, mebibytes, putRandom } from "./calls.ts";
import { MemoryCap } from "./memory-cap.ts";

const watched = { key: Buffer.from("/d/"), rangeEnd: Buffer.from("/d0") };
const burst = { puts: 64, valueBytes: 1_000_000, pauseMs: 500 };
const watchTimeoutMs = 300_000;

/** The parameters of one run: the server binary, its memory cap, and the size of the load. */
export interface ContainerRun {
  readonly binary: string;
  readonly capBytes: number;
  readonly keys: number;
  readonly valueBytes: number;
  /** The number of gRPC watchers, each on its own connection. One more watcher uses the JSON gateway. */
  readonly watchers: number;
  readonly bursts: number;
}

/**
 * Runs the benchmark, prints its figures, and resolves with whether all writes and lease renewals succeeded and all
 * events were delivered.
 */
export async function runContainer(run: ContainerRun): Promise<boolean> {
  const cap = new MemoryCap(run.capBytes);
  let member: ServerProcess | undefined;
  const cleanUp = async () => {
    await member?.kill().then(() => member?.stop());
    cap.remove();
  };
  // Clean up on a signal too, because the cgroup and the data directory would otherwise outlive an interrupted run.
  const onSignal = () => void cleanUp().finally(() => process.exit(1));
  process.on("SIGINT", onSignal).on("SIGTERM", onSignal);
  try {
    member = await ServerProcess.spawn({ binary: run.binary, via: cap.via });
    await member.waitUntilHealthy(60_000);
    return await measure(member, run);
  } finally {
    await cleanUp();
    process.off("SIGINT", onSignal).off("SIGTERM", onSignal);
  }
}

async function measure(member: ServerProcess, run: ContainerRun): Promise<boolean> {
  const client = await connectWire(member.endpoint);
  const revision = async () => (await ask(client, services.Maintenance.Status)).header!.revision;
  const phase = (name: string, load: Phase) => runPhase(member, { name, watchers: run.watchers, ...load });
  await fill(client, run);
  const startRevision = (await revision()) + 1;
  const failures: string[] = [];
  const failed = (error: unknown) => failures.push(String(error));
  const deleteAll = () =>
    ask(client, services.KV.DeleteRange, watched)
      .catch(failed)
      .then(() => failures);
  const putBursts = async () => {
    const put = (_: unknown, i: number) => putRandom(client, `/d/${i}`, burst.valueBytes).catch(failed);
    for (let i = 0; i < run.bursts; i++, await sleep(burst.pauseMs))
      await Promise.all(Array.from({ length: burst.puts }, put));
    return failures;
  };
  const isMet =
    (await phase("delete, live", { startRevision, events: run.keys, write: deleteAll })) &&
    (await phase("delete, resumed", { startRevision, events: run.keys, write: async () => [] })) &&
    (run.bursts === 0 ||
      (await phase("bursts of puts", {
        startRevision: startRevision + 1,
        events: run.bursts * burst.puts,
        write: putBursts,
      })));
  client.close();
  return isMet;
}

async function fill(client: LoadClient, { keys, valueBytes }: ContainerRun): Promise<void> {
  const perTxn = Math.max(1, Math.min(128, Math.floor(50_000 / (valueBytes + 1))));
  const put = (i: number) =>
    RequestOp.create({
      requestPut: PutRequest.create({ key: Buffer.from(`/d/${i}`), value: randomBytes(valueBytes) }),
    });
  await inParallel(Math.ceil(keys / perTxn), (txn) => {
    const success = Array.from({ length: Math.min(perTxn, keys - txn * perTxn) }, (_, i) => put(txn * perTxn + i));
    return ask(client, services.KV.Txn, { success });
  });
}

/**
 * One phase of the benchmark. Each watcher starts at `startRevision` and must receive `events` events.
 * `write` makes the writes that cause the events, and resolves with the errors of the writes that failed.
 */
interface Phase {
  readonly startRevision: number;
  readonly events: number;
  write(): Promise<readonly string[]>;
}

async function runPhase(member: ServerProcess, phase: Phase & { name: string; watchers: number }): Promise<boolean> {
  const stopRenewing = await renewLease(member.endpoint);
  let peakBytes = 0;
  const sampler = setInterval(() => {
    peakBytes = Math.max(peakBytes, processFigures(member.pid).ownBytes);
  }, 20);
  const counts = [watchJson(member.endpoint, phase)];
  for (let i = 0; i < phase.watchers; i++) counts.push(watchGrpc(await connectWire(member.endpoint), phase));
  await sleep(200);
  const beganMs = performance.now();
  const cpuUs = processFigures(member.pid).cpuUs;
  const failures = await phase.write();
  const complete = (await Promise.all(counts)).filter((count) => count === phase.events).length;
  const seconds = (performance.now() - beganMs) / 1000;
  const cpuSeconds = member.alive ? (processFigures(member.pid).cpuUs - cpuUs) / 1e6 : Number.NaN;
  clearInterval(sampler);
  const { slowestMs, isLost } = await stopRenewing();
  console.log(
    `${phase.name}: ${complete} of ${counts.length} watchers got all ${phase.events} events in ${seconds.toFixed(1)} s`,
  );
  console.log(
    `  writes failed: ${failures.length}; member killed: ${!member.alive}; peak anonymous memory: ` +
      `${mebibytes(peakBytes)}`,
  );
  console.log(
    `  slowest renewal: ${Math.round(slowestMs)} ms; lease lost: ${isLost}; member CPU time: ` +
      `${cpuSeconds.toFixed(1)} s`,
  );
  for (const failure of new Set(failures)) console.log(`    ${failure}`);
  return complete === counts.length && failures.length === 0 && member.alive && !isLost;
}

/** Resolves with the number of events received, when all have arrived or the stream ends. Closes the client. */
function watchGrpc(client: LoadClient, { startRevision, events }: Phase): Promise<number> {
  const createRequest = WatchCreateRequest.create({ ...watched, startRevision, prevKv: true });
  return new Promise<number>((resolve) => {
    let count = 0;
    const onMessage = (message: Uint8Array) => {
      count += scanWatchResponse(message).events;
      if (count >= events) resolve(count);
    };
    const stream = client.bidi(services.Watch.Watch.path, { onMessage, onEnd: () => resolve(count) });
    stream.send(WatchRequest.encode(WatchRequest.create({ createRequest })));
    setTimeout(() => resolve(count), watchTimeoutMs).unref();
  }).finally(() => client.close());
}

/**
 * Like `watchGrpc`, but watches through the JSON gateway. It counts events by searching for `kv` properties, to avoid
 * parsing a very long line. Resolves with 0 if the stream ends early.
 */
async function watchJson(endpoint: string, { startRevision, events }: Phase): Promise<number> {
  const keys = { key: watched.key.toString("base64"), range_end: watched.rangeEnd.toString("base64") };
  const body = JSON.stringify({ create_request: { ...keys, start_revision: startRevision, prev_kv: true } });
  let count = 0;
  let tail = "";
  try {
    const response = await fetch(`http://${endpoint}/v3/watch`, {
      method: "POST",
      body,
      signal: AbortSignal.timeout(watchTimeoutMs),
    });
    for await (const chunk of response.body!) {
      const text = tail + Buffer.from(chunk).toString("latin1");
      count += text.split('"kv"').length - 1;
      tail = text.slice(-3);
      if (count >= events && tail.endsWith("\n")) return count;
    }
  } catch (error) {
    console.log(`  the JSON watch failed: ${String(error)}`);
  }
  return 0;
}

/**
 * Renews a lease until the returned function is called. The measured latency includes the time that this process spends
 * on watches.
 */
async function renewLease(endpoint: string): Promise<() => Promise<{ slowestMs: number; isLost: boolean }>> {
  const post = async (path: string, body: object) =>
    (await fetch(`http://${endpoint}/v3/lease/${path}`, { method: "POST", body: JSON.stringify(body) })).text();
  const { ID } = JSON.parse(await post("grant", { TTL: 10 })) as { ID: string };
  const outcome = { slowestMs: 0, isLost: false };
  let isRunning = true;
  const renewing = (async () => {
    for (; isRunning; await sleep(50)) {
      const sentMs = performance.now();
      const response = await post("keepalive", { ID }).catch(() => "");
      outcome.slowestMs = Math.max(outcome.slowestMs, performance.now() - sentMs);
      outcome.isLost ||= !response.includes('"TTL"');
    }
  })();
  return () => {
    isRunning = false;
    return renewing.then(() => outcome);
  };
}

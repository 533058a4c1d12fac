/**
 * The history benchmark: three servers with `--early-compaction`, a retention of an hour, a continuous backup and a
 * watcher each. Clients write many times the history that fits, at a steady rate, and never compact.
 */
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { services, WatchCreateRequest, WatchRequest, WatchResponse } from "@etcd-ts/proto";
import { eventually, runProgram, ServerProcess } from "@etcd-ts/test";
import { Deployment, journalServers, startDatabase } from "../../features/journal/index.ts";
import type { LoadClient } from "../../generator/load-client.ts";
import { connectWire } from "../../generator/wire-client.ts";
import { ask, inParallel, mebibytes, putAll, putRandom } from "./calls.ts";

const timeoutMs = 300_000;
const slackMs = 100;
const keysPerTxn = 32;
const marker = Buffer.from("marker");

/** The parameters of one run. */
export interface HistoryRun {
  readonly binary: string;
  /** With `store`, clients overwrite 100 keys. With `memory`, they create keys without values and delete them. */
  readonly resource: "store" | "memory";
  readonly usesJournal: boolean;
  /** The quota or the memory limit. */
  readonly limitBytes: number;
  /** The size of a value, or of a short-lived key. */
  readonly itemBytes: number;
  readonly totalBytes: number;
  readonly bytesPerSecond: number;
}

/** Runs the benchmark, prints its figures, and resolves with whether the cluster met the targets. */
export async function runHistory(run: HistoryRun): Promise<boolean> {
  const dir = mkdtempSync(join(tmpdir(), "etcd-history-"));
  const limit = `--${run.resource === "store" ? "quota-backend-bytes" : "memory-limit"}=${run.limitBytes}`;
  const flags = [limit, "--early-compaction", "--auto-compaction-retention=1h", `--backup-url=file://${dir}/backup`];
  const postgres = run.usesJournal ? await startDatabase() : undefined;
  const cluster = await (postgres ? Deployment.onDatabase(postgres) : Deployment.onRaft(run.binary, 3, flags));

  try {
    const start = journalServers(run.binary, flags);
    while (postgres && cluster.servers.length < 3) await cluster.add(await start(postgres.url(cluster.database)));
    return await measure(cluster, { ...run, dir });
  } finally {
    await cluster.stop();
    await postgres?.stop();
    rmSync(dir, { recursive: true, force: true });
  }
}

async function measure(cluster: Deployment, run: HistoryRun & { readonly dir: string }): Promise<boolean> {
  const { clients } = cluster;
  const mark = async (value: string) =>
    (await ask(clients[0]!, services.KV.Put, { key: marker, value: Buffer.from(value) })).header!.revision;

  await backedUp(clients, await mark("first"));
  const revision = await mark("early");
  const watchers = clients.map((client) => countEvents(client, revision + 1));
  const { failures, events } = await writeSteadily(clients, run);
  await backedUp(clients, await mark("late"));

  await eventually(
    "the watchers catch up",
    async () => watchers.every((w) => w.isOver || w.count >= events) || undefined,
  );
  const compactions = await cluster.metric(`etcd_server_early_compactions_total{resource="${run.resource}"}`);
  const restored = await restoredMarker(run, revision);

  console.log(`  early compactions: ${compactions}`);
  console.log(`  the watchers got ${watchers.map(({ count }) => count).join(", ")} of ${events} events`);
  console.log(`  the backup at revision ${revision} has the ${restored} value`);
  return failures === 0 && compactions > 0 && watchers.every(({ count }) => count === events) && restored === "early";
}

/** Writes through all servers, and resolves with the number of failed steps, and of the others' events. */
async function writeSteadily(clients: readonly LoadClient[], run: HistoryRun) {
  const { resource, itemBytes, totalBytes, bytesPerSecond } = run;
  const stepBytes = resource === "store" ? itemBytes : keysPerTxn * itemBytes;
  const step = resource === "store" ? overwrite : createAndDelete;
  const startMs = performance.now();
  let dueMs = startMs;
  let failures = 0;
  let events = 0;

  await inParallel(totalBytes / stepBytes, async (index) => {
    // The rate is steady, so the writes that a stall has delayed are not made up for.
    const nowMs = performance.now();
    dueMs = Math.max(dueMs, nowMs - slackMs) + (1000 * stepBytes) / bytesPerSecond;
    if (dueMs > nowMs) await sleep(dueMs - nowMs);
    try {
      const count = await step(clients[index % clients.length]!, index, itemBytes);
      events += count;
    } catch (error) {
      if (failures++ === 0) console.log(`  ${String(error)}`);
    }
  });

  const rate = mebibytes((1000 * totalBytes) / (performance.now() - startMs));
  console.log(`  wrote ${mebibytes(totalBytes)} at ${rate}/s; ${failures} writes failed`);
  return { failures, events };
}

async function overwrite(client: LoadClient, index: number, valueBytes: number): Promise<number> {
  await putRandom(client, `/${index % 100}`, valueBytes);
  return 1;
}

async function createAndDelete(client: LoadClient, index: number, keyBytes: number): Promise<number> {
  const key = Buffer.from(`/${index}/`);
  const puts = Array.from({ length: keysPerTxn }, () => ({
    key: Buffer.concat([key, randomBytes(keyBytes)], keyBytes),
  }));
  await putAll(client, puts);
  await ask(client, services.KV.DeleteRange, { key, rangeEnd: Buffer.from(`/${index}0`) });
  return 2 * keysPerTxn;
}

/** Counts the events of the load, until the watch ends or skips a revision. */
function countEvents(client: LoadClient, startRevision: number) {
  const state = { count: 0, isOver: false };
  let revision = startRevision - 1;

  const stream = client.bidi(services.Watch.Watch.path, {
    onMessage: (message) => {
      const { events, canceled } = WatchResponse.decode(message);
      for (const { kv } of events) {
        state.isOver ||= kv!.modRevision !== revision && kv!.modRevision !== revision + 1;
        revision = kv!.modRevision;
        if (!state.isOver) state.count++;
      }
      state.isOver ||= canceled;
    },
    onEnd: () => {
      state.isOver = true;
    },
  });

  const createRequest = WatchCreateRequest.create({ key: Buffer.from("/"), rangeEnd: Buffer.from("0"), startRevision });
  stream.send(WatchRequest.encode(WatchRequest.create({ createRequest })));
  return state;
}

async function backedUp(clients: readonly LoadClient[], revision: number): Promise<void> {
  await eventually(`the backup has revision ${revision}`, async () => {
    const statuses = await Promise.all(clients.map((client) => ask(client, services.Backup.Status)));
    return statuses.find(({ newestRestorable }) => (newestRestorable?.revision ?? 0) >= revision);
  });
}

/** Restores a revision from the backup, and resolves with the marker's value in a server on that data. */
async function restoredMarker({ binary, dir }: { binary: string; dir: string }, revision: number): Promise<string> {
  const dataDir = join(dir, "restored");
  const words = ["snapshot", "restore", `file://${dir}/backup`, `--to-revision=${revision}`, `--data-dir=${dataDir}`];
  const { code, stderr } = await runProgram(join(dirname(binary), "etcdutl"), words, { timeout: timeoutMs });
  if (code !== 0) throw new Error(`the restore exited with ${code}: ${stderr}`);

  const server = await ServerProcess.start({ binary, dataDir, startTimeoutMs: timeoutMs });
  try {
    const client = await connectWire(server.endpoint);
    const { kvs } = await ask(client, services.KV.Range, { key: marker }).finally(() => client.close());
    return new TextDecoder().decode(kvs[0]?.value);
  } finally {
    await server.stop();
  }
}

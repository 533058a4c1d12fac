/** Measures the size of the journal's tables under churn, and the memory that the checkpoint of a large store takes. */
import { setTimeout as sleep } from "node:timers/promises";
import { journalServerOptions, type PostgresProcess, processFigures, ServerProcess } from "@etcd-ts/test";
import { compact } from "../../speed/shapes/index.ts";
import { startDatabase, tableBytes } from "./database.ts";
import { Deployment, journalServers, quota } from "./deployment.ts";
import { PodWrites, valueBytes, writersMax } from "./pod-writes.ts";
import { printHeading, printRow, type Settings } from "./settings.ts";

const tables = ["etcd_batches", "etcd_checkpoints", "etcd_head", "etcd_servers"];
const churn = { rows: 8, compactionsPerRow: 3, writesPerCompaction: 5_000 };
const stepTimeoutMs = 600_000;
const written = "etcd_journal_checkpoints_written_total";

async function onJournal(run: (postgres: PostgresProcess, deployment: Deployment) => Promise<void>): Promise<void> {
  const postgres = await startDatabase();
  const deployment = await Deployment.onDatabase(postgres);
  try {
    await run(postgres, deployment);
  } finally {
    await deployment.stop();
    await postgres.stop();
  }
}

/**
 * Updates the same pods through two servers, compacts their history, and prints the sizes of the journal's tables at
 * intervals.
 */
export function churnTables({ ours }: Settings): Promise<void> {
  return onJournal(async (postgres, deployment) => {
    // The default checkpoint interval of one minute would make the run last an hour.
    const start = journalServers(ours, ["--journal-checkpoint-interval=1s"]);
    for (let i = 0; i < 2; i++) await deployment.add(await start(postgres.url(deployment.database)));
    const pods = new PodWrites(deployment.clients);
    await pods.prepare();
    printHeading("MB written", "checkpoints", ...tables.map((table) => `${table} MB`));
    for (let row = 1; row <= churn.rows; row++) {
      for (let i = 0; i < churn.compactionsPerRow; i++) {
        // Write with few and with many writers, to exercise both tables: a batch of one entry is stored in the table's
        // own pages, and larger batches go to its TOAST table.
        await pods.run({ kind: "update", writers: 2, total: churn.writesPerCompaction / 50 });
        await pods.run({ kind: "update", writers: writersMax, total: 0.98 * churn.writesPerCompaction });
        await compact(deployment.clients[0]!, pods.revision);
      }
      const sizes = await tableBytes(postgres, deployment.database);
      const writtenMb = (row * churn.compactionsPerRow * churn.writesPerCompaction * valueBytes) / 1e6;
      printRow(writtenMb, await deployment.metric(written), ...tables.map((table) => sizes[table]! / 1e6));
    }
    for (const client of deployment.clients) await pods.verify(client);
  });
}

/**
 * Fills a store without a checkpoint. A second server replays that journal, takes over and writes a checkpoint, which a
 * third one loads. Prints the time of each step, and the peak anonymous memory of the server that performs it.
 */
export function checkpointLargeStore({ ours, megabytes }: Settings): Promise<void> {
  return onJournal(async (postgres, deployment) => {
    const url = postgres.url(deployment.database);
    await deployment.add(await journalServers(ours, ["--journal-checkpoint-interval=24h"])(url));
    const pods = new PodWrites(deployment.clients);
    await pods.prepare();
    await pods.run({ kind: "create", writers: writersMax, total: (megabytes * 1e6) / valueBytes });
    printHeading(`step, with ${megabytes} MB of values`, "seconds", "anonymous MB before", "at the peak");
    const startEmpty = async (step: string) => {
      const flags = [quota, "--journal-checkpoint-interval=0s"];
      const server = await ServerProcess.spawn(journalServerOptions({ binary: ours, url, flags }));
      await observe(step, { pid: server.pid, run: () => server.waitUntilHealthy(stepTimeoutMs) });
      await deployment.add(server);
      await pods.verify(deployment.clients.at(-1)!);
      return server;
    };
    const second = await startEmpty("start from the journal alone");
    await deployment.removeFirst();
    await observe("write a checkpoint", { pid: second.pid, run: () => untilCounted(deployment, written) });
    await startEmpty("start from the checkpoint");
    await untilCounted(deployment, "etcd_journal_checkpoints_loaded_total");
  });
}

async function observe(step: string, { pid, run }: { pid: number; run(): Promise<void> }): Promise<void> {
  const startedMs = performance.now();
  const before = processFigures(pid).ownBytes;
  let peak = before;
  const sampling = setInterval(() => (peak = Math.max(peak, processFigures(pid).ownBytes)), 50);
  await run().finally(() => clearInterval(sampling));
  printRow(step, (performance.now() - startedMs) / 1000, Math.round(before / 1e6), peak / 1e6);
}

async function untilCounted(deployment: Deployment, metric: string): Promise<void> {
  for (const deadlineMs = performance.now() + stepTimeoutMs; (await deployment.metric(metric)) === 0; await sleep(100))
    if (performance.now() > deadlineMs) throw new Error(`${metric} stayed 0 for ${stepTimeoutMs} ms`);
}

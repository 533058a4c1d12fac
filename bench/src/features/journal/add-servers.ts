/**
 * Measures the database's work as servers are added to one journal: while idle, at a fixed write rate, and at the
 * maximum rate.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { PostgresProcess } from "@etcd-ts/test";
import { databaseCpuUs, startDatabase, statementCounts, walBytes } from "./database.ts";
import { Deployment, journalServers } from "./deployment.ts";
import { PodWrites, writersMax } from "./pod-writes.ts";
import { printHeading, printRow, type Settings } from "./settings.ts";

const serverCounts = [1, 2, 5, 10];
const fixedRate = 500;
/** Time to wait without writes, so that the servers slow down to their idle polling rate. */
const settleMs = 1_100;

/** Prints one table row for each combination of server count and load. Writes are spread over all servers. */
export async function addServers({ ours, seconds }: Settings): Promise<void> {
  const postgres = await startDatabase({ countsStatements: true });
  const deployment = await Deployment.onDatabase(postgres);
  const pods = new PodWrites(deployment.clients);
  const update = { kind: "update", writers: writersMax, seconds } as const;
  const loads = {
    "idle, per second": () => sleep(1000 * seconds, undefined),
    [`${fixedRate} writes/s, per write`]: () => pods.run({ ...update, perSecond: fixedRate }),
    "64 clients, per write": () => pods.run(update),
  };
  const work = [
    "database CPU µs",
    "commits",
    "statements",
    "rows",
    "batch bytes read",
    "WAL bytes",
    "CPU µs per server",
  ];
  printHeading("servers", "load", "writes/s", "p50 ms", ...work, "connections");
  try {
    for (const count of serverCounts) {
      const added = Array.from({ length: count - deployment.servers.length }, () =>
        journalServers(ours)(postgres.url(deployment.database)),
      );
      for (const server of await Promise.all(added)) await deployment.add(server);
      if (count === 1) await pods.prepare();
      await pods.run(update);
      await sleep(settleMs);
      for (const [name, run] of Object.entries(loads)) {
        const before = await workSoFar(postgres, deployment);
        const written = await run();
        const after = await workSoFar(postgres, deployment);
        const each = after.work.map(
          (total, at) => (total - before.work[at]!) / (written?.count ?? (after.atMs - before.atMs) / 1000),
        );
        printRow(count, name, written?.perSecond, written?.p50Ms, ...each, after.connections);
      }
    }
    for (const client of deployment.clients) await pods.verify(client);
  } finally {
    await deployment.stop();
    await postgres.stop();
  }
}

async function workSoFar(postgres: PostgresProcess, deployment: Deployment) {
  const commits = await deployment.metric("etcd_journal_append_duration_seconds_count");
  const readBytes = await deployment.metric("etcd_journal_read_bytes_total");
  const { statements, rows, connections } = await statementCounts(postgres, deployment.database);
  const wal = await walBytes(postgres);
  const serverCpuUs = deployment.cpuUs / deployment.servers.length;
  const work = [databaseCpuUs(postgres), commits, statements, rows, readBytes, wal, serverCpuUs];
  return { work, connections, atMs: performance.now() };
}

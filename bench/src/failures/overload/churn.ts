/**
 * The churn benchmark: three members with automatic compaction, and a client that overwrites its keys until it has
 * written many times the quota, and then deletes most of them. No client compacts, defragments or disarms an alarm.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { services } from "@etcd-ts/proto";
import type { LoadClient } from "../../generator/load-client.ts";
import { connectWire } from "../../generator/wire-client.ts";
import { startCluster } from "../../measuring/servers.ts";
import { ask, inParallel, mebibytes, putRandom } from "./calls.ts";

const valueBytes = 4096;
/** The size of the live data, and the bytes written per second, each as a fraction of the quota. */
const liveShare = 0.4;
const rateShare = 0.3;
const slackMs = 100;
const ratioMax = 2.5;
const settleSecondsMax = 30;

/**
 * The parameters of one run: the server binary, its quota, and the amount of data to write as a multiple of the quota.
 */
export interface ChurnRun {
  readonly binary: string;
  readonly quotaBytes: number;
  readonly times: number;
}

/** Runs the benchmark, prints its figures, and resolves with whether the cluster met the targets. */
export async function runChurn({ binary, quotaBytes, times }: ChurnRun): Promise<boolean> {
  const flags = ["--quota-backend-bytes", String(quotaBytes), "--auto-compaction-retention", "200ms"];
  const cluster = await startCluster(binary, { members: 3, flags });
  try {
    const clients = await Promise.all(cluster.members.map(({ endpoint }) => connectWire(endpoint)));
    const client = clients[0]!;
    const keys = Math.floor((liveShare * quotaBytes) / valueBytes);
    let failures = 0;
    let peakBytes = 0;
    let dueMs = 0;
    await inParallel((times * quotaBytes) / valueBytes, async (i) => {
      // After a stall, do not catch up on the missed writes: the burst alone could exceed the quota within one
      // retention period.
      dueMs = Math.max(dueMs, performance.now() - slackMs) + (1000 * valueBytes) / (rateShare * quotaBytes);
      const earlyMs = dueMs - performance.now();
      if (earlyMs > 0) await sleep(earlyMs);
      // The multiplier scatters the overwrites, so that compaction leaves pages partly filled.
      const key = i < keys ? i : (Math.imul(i, 0x9e3779b1) >>> 0) % keys;
      await putRandom(client, `/churn/${key % 4}/${key}`, valueBytes).catch(() => failures++);
      if (i % 256 === 0) peakBytes = Math.max(peakBytes, await largestFileBytes(clients));
    });
    console.log(`  wrote ${times} × ${mebibytes(quotaBytes)}; ${failures} puts failed`);
    console.log(`  largest file while writing: ${ratioText(peakBytes, keys * valueBytes)}`);
    const fitsAfterChurn = await settles(clients, { phase: "after the churn", liveBytes: keys * valueBytes });
    const most = { key: Buffer.from("/churn/1"), rangeEnd: Buffer.from("/churn/4") };
    const { deleted } = await ask(client, services.KV.DeleteRange, most);
    const liveBytes = (keys - deleted) * valueBytes;
    const fitsAfterDelete = await settles(clients, { phase: "after deleting three quarters", liveBytes });
    const { alarms } = await ask(client, services.Maintenance.Alarm);
    console.log(`  alarms: ${alarms.length}`);
    for (const one of clients) one.close();
    return failures === 0 && alarms.length === 0 && fitsAfterChurn && fitsAfterDelete;
  } finally {
    await cluster.stop();
  }
}

/**
 * Waits until every member's database file is at most `ratioMax` times the live data. Returns false after
 * `settleSecondsMax`.
 */
async function settles(clients: readonly LoadClient[], { phase, liveBytes }: { phase: string; liveBytes: number }) {
  for (let seconds = 0; ; seconds++, await sleep(1000)) {
    const bytes = await largestFileBytes(clients);
    if (bytes > ratioMax * liveBytes && seconds < settleSecondsMax) continue;
    console.log(`  largest file ${seconds} s ${phase}: ${ratioText(bytes, liveBytes)}`);
    return bytes <= ratioMax * liveBytes;
  }
}

async function largestFileBytes(clients: readonly LoadClient[]): Promise<number> {
  const statuses = await Promise.all(clients.map((client) => ask(client, services.Maintenance.Status)));
  return Math.max(...statuses.map(({ dbSize }) => Number(dbSize)));
}

function ratioText(bytes: number, liveBytes: number): string {
  return `${mebibytes(bytes)}, ${(bytes / liveBytes).toFixed(2)} × the live data`;
}

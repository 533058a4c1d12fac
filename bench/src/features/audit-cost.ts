/**
 * `node bench/dist/features/audit-cost.js [--members 3] [--clients 64] [--rounds 7] [--seconds 3]`: put throughput and
 * CPU time with and without `--audit-log`, in alternating rounds. The exit code is 1 if the median round loses more
 * than 10 % of the throughput.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { services } from "@etcd-ts/client";
import { bin, numberOption, type ProcessCluster, parseOptions } from "@etcd-ts/test";
import { startCalls } from "../generator/call-load.ts";
import { Meter } from "../generator/meter.ts";
import { keyOf, putRequest, valueOfSize } from "../generator/requests.ts";
import { connectWire } from "../generator/wire-client.ts";
import { median } from "../measuring/median.ts";
import { cpuUsOf, startCluster } from "../measuring/servers.ts";

const binary = bin("etcd");
const options = parseOptions(process.argv.slice(2), ["members", "clients", "rounds", "seconds"]);
const lossMax = 0.1;
const keyCount = 100_000;

interface Round {
  readonly perSecond: number;
  readonly cpuUs: number;
}

async function runRound(cluster: ProcessCluster): Promise<Round> {
  const connections = await Promise.all(cluster.members.map(({ endpoint }) => connectWire(endpoint)));
  const meter = new Meter();
  const value = valueOfSize(256);
  let count = 0;
  const next = () => ({ path: services.KV.Put.path, request: putRequest(keyOf(count++ % keyCount), value) });
  const cpuBeforeUs = cpuUsOf(cluster);
  meter.open();
  const stop = startCalls(connections, { clients: numberOption(options, "clients", 64), next, meter });
  await sleep(numberOption(options, "seconds", 3) * 1_000);
  const { operations, seconds, firstError } = meter.close();
  stop();
  for (const connection of connections) connection.close();
  if (firstError !== undefined) throw new Error(firstError);
  return { perSecond: operations / seconds, cpuUs: (cpuUsOf(cluster) - cpuBeforeUs) / operations };
}

const folder = mkdtempSync(join(tmpdir(), "etcd-audit-cost-"));
const clusters: ProcessCluster[] = [];
try {
  // Rotation is disabled, because all members append to the same audit log.
  for (const flags of [[], ["--audit-log", join(folder, "audit.log"), "--audit-log-max-size", "0"]])
    clusters.push(await startCluster(binary, { members: numberOption(options, "members", 3), flags }));
  const rounds: [off: Round, on: Round][] = [];
  for (let round = 0; round <= numberOption(options, "rounds", 7); round++)
    rounds.push([await runRound(clusters[0]!), await runRound(clusters[1]!)]);
  // Discard the first round, which only warms up the servers.
  rounds.shift();
  for (const [side, name] of ["off", "on"].entries()) {
    const figure = (field: keyof Round) => median(rounds.map((pair) => pair[side]![field]))!;
    console.log(
      `audit log ${name}: ${Math.round(figure("perSecond"))} puts/s, ` +
        `${figure("cpuUs").toFixed(1)} µs of CPU time per put`,
    );
  }
  const loss = 1 - median(rounds.map(([off, on]) => on.perSecond / off.perSecond))!;
  console.log(`throughput lost: ${(100 * loss).toFixed(1)} % (limit ${100 * lossMax} %)`);
  process.exitCode = loss <= lossMax ? 0 : 1;
} finally {
  for (const cluster of clusters) await cluster.stop();
  rmSync(folder, { recursive: true, force: true });
}

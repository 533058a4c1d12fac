/**
 * Runs the `day` benchmark. Each run starts a fresh cluster and measures the load at once. It then warms the members
 * up, as days of service would, and measures an idle period and the load again.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { type ProcessCluster, processFigures } from "@etcd-ts/test";
import { inTurn } from "../../measuring/in-turn.ts";
import { onQuietHost } from "../../measuring/quiet-host.ts";
import { anonymousMbOf, type Side, sides } from "../../measuring/servers.ts";
import { startWithMutualTls } from "../shapes/index.ts";
import { type Costs, measureCosts } from "./cluster-costs.ts";
import type { DayClients, DayLoad, Latencies } from "./day-load.ts";

const members = 3;
/** The warm-up lasts `lengthFactor` times as long as a measurement, at `rateFactor` times its rate. */
const warmUp = { lengthFactor: 2, rateFactor: 6 } as const;
/** The time between the warm-up and the measurement of the idle period. */
const settleMs = 10_000;
const idleMs = 10_000;

/** The load, and the number and length of the runs. */
export interface DayOptions {
  readonly load: DayLoad;
  /** The number of runs of each server. */
  readonly rounds: number;
  /** The length of each measurement of the load. */
  readonly seconds: number;
  readonly measuresWarm: boolean;
}

/** One measurement of the load. Costs and memory are the mean of the members; memory is read at the end. */
export interface DayPeriod extends Latencies {
  /** The costs without requests, right before this period. Undefined for a period that follows the start. */
  readonly idle?: Costs;
  readonly loaded: Costs;
  readonly rssMb: number;
  readonly anonymousMb: number;
}

/** The periods of each server, one for each run. */
export type DayPeriods = Record<Side, DayPeriod[]>;

/** The measurements after the start, and after the warm-up. Without `measuresWarm`, the latter are empty. */
export type DayResults = Record<"fresh" | "warm", DayPeriods>;

/** Measures etcd-ts and Go etcd, one at a time and in alternating order. Reports progress on stderr. */
export async function runDays(binaries: Record<Side, string>, options: DayOptions): Promise<DayResults> {
  const results: DayResults = { fresh: { ours: [], etcd: [] }, warm: { ours: [], etcd: [] } };
  for (let round = 0; round < options.rounds; round++) {
    for (const side of inTurn(sides, round)) {
      console.error(`run ${round + 1} of ${options.rounds}: ${binaries[side]}`);
      const { fresh, warm } = await runDay(binaries[side], options);

      results.fresh[side].push(fresh);
      if (warm !== undefined) results.warm[side].push(warm);
    }
  }
  return results;
}

async function runDay(binary: string, options: DayOptions): Promise<{ fresh: DayPeriod; warm?: DayPeriod }> {
  const { load, seconds, measuresWarm } = options;
  const cluster = await startWithMutualTls(binary, { members, flags: load.flags });
  try {
    const clients = await load.connect(cluster);
    try {
      const fresh = await measurePeriod(cluster, clients, seconds);
      return measuresWarm ? { fresh, warm: await measureWarm(cluster, clients, seconds) } : { fresh };
    } finally {
      await clients.close();
    }
  } finally {
    await cluster.stop();
  }
}

async function measureWarm(cluster: ProcessCluster, clients: DayClients, seconds: number): Promise<DayPeriod> {
  await clients.run({ seconds: warmUp.lengthFactor * seconds, rateFactor: warmUp.rateFactor });
  await clients.dropHistory();
  await sleep(settleMs);

  const [, idle] = await measureCosts(cluster, () => sleep(idleMs));
  return { ...(await onQuietHost(() => measurePeriod(cluster, clients, seconds))), idle };
}

async function measurePeriod(cluster: ProcessCluster, clients: DayClients, seconds: number): Promise<DayPeriod> {
  const [latencies, loaded] = await measureCosts(cluster, () => clients.run({ seconds, rateFactor: 1 }));
  const rssBytes = cluster.processes.reduce((sum, { pid }) => sum + processFigures(pid).rssBytes, 0);
  return { ...latencies, loaded, rssMb: rssBytes / members / 1e6, anonymousMb: anonymousMbOf(cluster) };
}

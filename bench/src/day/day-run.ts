/** Runs the `day` benchmark. Each run starts a fresh cluster, and measures an idle period and then the load. */
import { setTimeout as sleep } from "node:timers/promises";
import { processFigures } from "@etcd-ts/test";
import { inTurn } from "../in-turn.ts";
import { onQuietHost } from "../quiet-host.ts";
import { anonymousMbOf, type Side, sides } from "../servers.ts";
import { startWithMutualTls } from "../shapes/index.ts";
import { type Costs, measureCosts } from "./cluster-costs.ts";
import type { DayLoad, Latencies } from "./day-load.ts";

const members = 3;
/** The time between the cluster's start and the measurement of the idle period. */
const settleMs = 10_000;
const idleMs = 15_000;

/** The load, and the number and length of the runs. */
export interface DayOptions {
  readonly load: DayLoad;
  /** The number of runs of each server. */
  readonly rounds: number;
  readonly seconds: number;
  readonly measuresIdle: boolean;
}

/** The results of one run. Costs and memory are the mean of the members; memory is read at the end of the load. */
export interface DayRun extends Latencies {
  readonly idle: Costs | undefined;
  readonly loaded: Costs;
  readonly rssMb: number;
  readonly anonymousMb: number;
}

/**
 * Measures etcd-ts and Go etcd, one at a time and in alternating order, and returns the runs of each. Reports progress
 * on stderr.
 */
export async function runDays(binaries: Record<Side, string>, options: DayOptions): Promise<Record<Side, DayRun[]>> {
  const runs: Record<Side, DayRun[]> = { ours: [], etcd: [] };
  for (let round = 0; round < options.rounds; round++) {
    for (const side of inTurn(sides, round)) {
      console.error(`run ${round + 1} of ${options.rounds}: ${binaries[side]}`);
      runs[side].push(await onQuietHost(() => runDay(binaries[side], options)));
    }
  }
  return runs;
}

async function runDay(binary: string, { load, seconds, measuresIdle }: DayOptions): Promise<DayRun> {
  const cluster = await startWithMutualTls(binary, { members, flags: load.flags });
  try {
    let idle: Costs | undefined;
    if (measuresIdle) {
      await sleep(settleMs);
      [, idle] = await measureCosts(cluster, () => sleep(idleMs));
    }

    const clients = await load.connect(cluster);
    try {
      const [latencies, loaded] = await measureCosts(cluster, () => clients.run(seconds));
      const rssBytes = cluster.processes.reduce((sum, { pid }) => sum + processFigures(pid).rssBytes, 0);
      return { ...latencies, idle, loaded, rssMb: rssBytes / members / 1e6, anonymousMb: anonymousMbOf(cluster) };
    } finally {
      await clients.close();
    }
  } finally {
    await cluster.stop();
  }
}

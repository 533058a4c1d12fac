/**
 * `npm run bench -- leader-failover`: measures what clients of the surviving members experience when the leader of
 * three members is killed or frozen, and during rolling restarts. The clients never retry. See bench/README.md.
 */
import {
  isInstalled,
  type MemberFault,
  numberOption,
  type ProcessCluster,
  parseOptions,
  textOption,
  type WriteCounts,
  writeThrough,
} from "@etcd-ts/test";
import { median } from "../measuring/median.ts";
import { startCluster } from "../measuring/servers.ts";

/**
 * The number of leader kills, leader freezes and rolling restarts to run. The keys are also the command-line options.
 */
export type FailoverCounts = Readonly<Record<"kills" | "freezes" | "restarts", number>>;

/** The outcome of the writes during all events of one kind, such as all leader kills. */
export interface FailoverResult extends WriteCounts {
  /** The number and kind of the events, such as "20 leader kills". */
  readonly events: string;
  /** The median, over all events, of the latency of the slowest write during an event. */
  readonly medianSlowestMs: number;
}

/** One kind of failure or restart, and the function that causes it. */
interface Scenario {
  readonly name: keyof FailoverCounts;
  readonly title: string;
  run(cluster: ProcessCluster): Promise<WriteCounts>;
}

const scenarios: readonly Scenario[] = [
  { name: "kills", title: "leader kills", run: (cluster) => signalLeader(cluster, "SIGKILL") },
  { name: "freezes", title: "leader freezes", run: (cluster) => signalLeader(cluster, "SIGSTOP") },
  { name: "restarts", title: "rolling restarts", run: restartAll },
];

const tableHead = `| server | events | acknowledged | failed | applied twice | lost | slowest write, median (s) | slowest write, worst (s) |
| --- | --- | --- | --- | --- | --- | --- | --- |`;

/** Runs the benchmark and prints its table. Returns 1 if a write to etcd-ts failed, was lost or was applied twice. */
export async function main(args: readonly string[], ourBinary: string): Promise<number> {
  const options = parseOptions(args, ["exec", "etcd", ...scenarios.map(({ name }) => name)]);
  const counts = {
    kills: numberOption(options, "kills", 20),
    freezes: numberOption(options, "freezes", 20),
    restarts: numberOption(options, "restarts", 5),
  };
  const etcd = textOption(options, "etcd", "etcd");

  console.log(tableHead);
  const results = await measureFailover(textOption(options, "exec", ourBinary), counts);
  printRows("ours", results);
  if (isInstalled(etcd)) printRows("etcd", await measureFailover(etcd, counts));
  else console.log(`\n${etcd}: missing, left out`);

  const ours = totalOf(results);
  for (const error of new Set(ours.errors)) console.log(`a write to our server failed: ${error}`);
  return ours.errors.length + ours.appliedTwice + ours.lost === 0 ? 0 : 1;
}

/**
 * Runs each failure scenario `counts[name]` times on one fresh cluster. Returns a result for each scenario whose count
 * is not 0.
 */
export async function measureFailover(binary: string, counts: FailoverCounts): Promise<FailoverResult[]> {
  const cluster = await startCluster(binary, { members: 3 });
  const results: FailoverResult[] = [];
  try {
    for (const { name, title, run } of scenarios) {
      const events: WriteCounts[] = [];
      while (events.length < counts[name]) events.push(await run(cluster));

      const medianSlowestMs = median(events.map(({ slowestMs }) => slowestMs));
      if (medianSlowestMs === undefined) continue;
      results.push({ ...totalOf(events), events: `${events.length} ${title}`, medianSlowestMs });
    }
  } finally {
    await cluster.stop();
  }
  return results;
}

async function signalLeader(cluster: ProcessCluster, signal: MemberFault["signal"]): Promise<WriteCounts> {
  return writeThrough(cluster, { victim: await cluster.leader(), signal });
}

async function restartAll(cluster: ProcessCluster): Promise<WriteCounts> {
  const steps: WriteCounts[] = [];
  for (const victim of cluster.members) steps.push(await writeThrough(cluster, { victim, signal: "SIGTERM" }));
  return totalOf(steps);
}

function printRows(server: string, results: readonly FailoverResult[]): void {
  for (const { events, acknowledged, errors, appliedTwice, lost, medianSlowestMs, slowestMs } of results) {
    const seconds = [medianSlowestMs, slowestMs].map((ms) => (ms / 1000).toFixed(2));
    console.log(`| ${[server, events, acknowledged, errors.length, appliedTwice, lost, ...seconds].join(" | ")} |`);
  }
}

/** Adds up the outcomes of several events. */
export function totalOf(counts: readonly WriteCounts[]): WriteCounts {
  const sum = (field: "acknowledged" | "appliedTwice" | "lost") => counts.reduce((total, one) => total + one[field], 0);
  return {
    acknowledged: sum("acknowledged"),
    errors: counts.flatMap(({ errors }) => errors),
    appliedTwice: sum("appliedTwice"),
    lost: sum("lost"),
    slowestMs: Math.max(...counts.map(({ slowestMs }) => slowestMs)),
  };
}

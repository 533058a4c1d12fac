/**
 * `npm run bench -- failover`: what clients on the surviving members see when the leader of three is killed or frozen, and during
 * rolling restarts. The clients never retry. See bench/README.md.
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
import { median } from "./median.ts";
import { startCluster } from "./servers.ts";

/** One kind of event. Its name is also the option that sets its count. */
interface Scenario {
  readonly name: string;
  readonly count: number;
  run(cluster: ProcessCluster): Promise<WriteCounts>;
}

const scenarios: readonly Scenario[] = [
  { name: "kills", count: 20, run: (cluster) => signalLeader(cluster, "SIGKILL") },
  { name: "freezes", count: 20, run: (cluster) => signalLeader(cluster, "SIGSTOP") },
  { name: "restarts", count: 5, run: restartAll },
];

const tableHead = `| server | events | acknowledged | failed | applied twice | lost | slowest write, median (s) | slowest write, worst (s) |
| --- | --- | --- | --- | --- | --- | --- | --- |`;

/** Runs the benchmark and prints its table. Returns 1 if a write to this server failed, was lost or was applied twice. */
export async function main(args: readonly string[], ourBinary: string): Promise<number> {
  const options = parseOptions(args, ["exec", "etcd", ...scenarios.map(({ name }) => name)]);
  const wanted = scenarios
    .map((scenario) => ({ ...scenario, count: numberOption(options, scenario.name, scenario.count) }))
    .filter(({ count }) => count > 0);
  const etcd = textOption(options, "etcd", "etcd");

  console.log(tableHead);
  const ours = await measureServer({ label: "ours", binary: textOption(options, "exec", ourBinary) }, wanted);
  if (isInstalled(etcd)) await measureServer({ label: "etcd", binary: etcd }, wanted);
  else console.log(`\n${etcd}: missing, left out`);

  for (const error of new Set(ours.errors)) console.log(`a write to our server failed: ${error}`);
  return ours.errors.length + ours.appliedTwice + ours.lost === 0 ? 0 : 1;
}

/** Prints one row for each scenario, and returns the total of all. */
async function measureServer(
  { label, binary }: { readonly label: string; readonly binary: string },
  wanted: readonly Scenario[],
): Promise<WriteCounts> {
  const cluster = await startCluster(binary, { members: 3 });
  const all: WriteCounts[] = [];
  try {
    for (const { name, count, run } of wanted) {
      const events: WriteCounts[] = [];
      while (events.length < count) events.push(await run(cluster));

      console.log(`| ${label} | ${count} ${name} | ${cellsOf(events).join(" | ")} |`);
      all.push(...events);
    }
  } finally {
    await cluster.stop();
  }
  return totalOf(all);
}

async function signalLeader(cluster: ProcessCluster, signal: MemberFault["signal"]): Promise<WriteCounts> {
  return writeThrough(cluster, { victim: await cluster.leader(), signal });
}

async function restartAll(cluster: ProcessCluster): Promise<WriteCounts> {
  const steps: WriteCounts[] = [];
  for (const victim of cluster.members) steps.push(await writeThrough(cluster, { victim, signal: "SIGTERM" }));
  return totalOf(steps);
}

function cellsOf(events: readonly WriteCounts[]): (number | string)[] {
  const { acknowledged, errors, appliedTwice, lost, slowestMs } = totalOf(events);
  const medianMs = median(events.map((event) => event.slowestMs))!;
  const seconds = [medianMs, slowestMs].map((ms) => (ms / 1000).toFixed(2));
  return [acknowledged, errors.length, appliedTwice, lost, ...seconds];
}

function totalOf(counts: readonly WriteCounts[]): WriteCounts {
  const sum = (field: "acknowledged" | "appliedTwice" | "lost") => counts.reduce((total, one) => total + one[field], 0);
  return {
    acknowledged: sum("acknowledged"),
    errors: counts.flatMap(({ errors }) => errors),
    appliedTwice: sum("appliedTwice"),
    lost: sum("lost"),
    slowestMs: Math.max(...counts.map(({ slowestMs }) => slowestMs)),
  };
}

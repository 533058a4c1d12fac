/**
 * `npm run bench -- threads`: measures the CPU time per operation of a member's busiest thread, which limits the
 * member's throughput regardless of the number of cores. Go etcd's CPU time per operation divided by that time is the
 * number of cores that Go etcd needs for the same throughput. See bench/README.md.
 */
import { readdirSync, readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import type { ProcessCluster } from "@etcd-ts/test";
import { positive } from "../../measuring/command.ts";
import { brief } from "../../measuring/comparison.ts";
import { inTurn } from "../../measuring/in-turn.ts";
import { median } from "../../measuring/median.ts";
import { anonymousMbOf, targetOf } from "../../measuring/servers.ts";
import { startForSaturation } from "./mutual-tls.ts";
import { compareParallel } from "./parallel.ts";
import { runTool, type SimpleLoad, type WatchLoad } from "./simple-load.ts";

const put = { kind: "put", valueBytes: 4096, keyCount: 5000, clients: 64, total: 12_000 } as const;
/**
 * The loads to measure, in the order in which they run; each is one table row. With several members, a row shows the
 * member with the busiest thread, which is the leader.
 */
const rows: Readonly<Record<string, { readonly members: number; readonly load: SimpleLoad | WatchLoad }>> = {
  "put-64": { members: 1, load: put },
  "page-500": { members: 1, load: { kind: "page", limit: 500, clients: 8, total: 400 } },
  // A page of this size is more than the record cache holds, so each page is read from the store.
  "page-3500": { members: 1, load: { kind: "page", limit: 3500, clients: 4, total: 40 } },
  "watch-50": { members: 1, load: { kind: "watch", valueBytes: 4096, clients: 50, total: 40_000 } },
  "put-256k": { members: 1, load: { ...put, valueBytes: 256 * 1024, clients: 8, total: 400 } },
  "leader-put-64": { members: 3, load: { ...put, total: 8000 } },
};
/**
 * The length of the warm-up, in rounds. It takes several, because each thread JIT-compiles its own code and gets part
 * of the load.
 */
const warmUpRounds = 3;
/**
 * The `--only` name of an extra measurement outside the table, which tests whether one I/O thread helps on two cores.
 */
const parallel = "parallel";
const tableHead = [
  "| load | I/O threads | busiest thread, µs | all threads, µs | etcd, µs | " +
    "cores with which etcd catches up | per second: ours / etcd | anonymous MB |",
  "| --- | --- | --- | --- | --- | --- | --- | --- |",
].join("\n");

/** CPU time per operation of one member, operations per second, and memory afterwards. */
type Figures = Readonly<Record<"busiestUs" | "allUs" | "throughput" | "anonymousMb", number>>;
type ToolLoad = Parameters<typeof runTool>[1];

/** A server to measure: etcd-ts with a value for `--io-threads`, or Go etcd, which has no such flag. */
interface Side {
  readonly binary: string;
  readonly ioThreads?: string;
}

/** Runs the command and returns its exit code. `ours` is the default of `--exec`. */
export async function main(args: string[], ours: string): Promise<number> {
  // `process.exit` runs the handlers that kill the members and remove their files; a signal's default action would skip
  // them.
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));
  const text = { type: "string" } as const;
  const options = {
    etcd: text,
    exec: text,
    benchmark: text,
    only: text,
    rounds: text,
    scale: text,
    "io-threads": text,
  };
  const { values } = parseArgs({ args, options });
  const binary = values.exec ?? ours;
  const names = values.only?.split(",") ?? Object.keys(rows);
  const tool = values.benchmark ?? "benchmark";
  const rounds = positive("--rounds", values.rounds ?? "3");
  if (values.only === parallel) return compareParallel(binary, { put: { ...put, tool }, rounds });
  if (names.some((name) => !(name in rows)))
    throw new Error(`--only takes ${parallel}, or some of ${Object.keys(rows).join(",")}`);
  const scale = positive("--scale", values.scale ?? "1");
  const sides = (values["io-threads"] ?? "0,8").split(",").map((ioThreads): Side => ({ binary, ioThreads }));
  console.log(tableHead);
  for (const members of [1, 3]) {
    const loads = Object.entries(rows)
      .filter(([name, row]) => names.includes(name) && row.members === members)
      .map(([name, { load }]) => ({ ...load, name, tool, total: Math.ceil(load.total * scale) }));
    if (loads.length > 0) await printRows([{ binary: values.etcd ?? "etcd" }, ...sides], { members, loads, rounds });
  }
  return 0;
}

/**
 * Starts a cluster for each of `sides` and measures them in turn. The first side is Go etcd. Each other side is printed
 * as a row that compares it with Go etcd.
 */
async function printRows(
  sides: readonly Side[],
  { members, loads, rounds }: { members: number; loads: readonly (ToolLoad & { name: string })[]; rounds: number },
): Promise<void> {
  const clusters: ProcessCluster[] = [];
  try {
    for (const { binary, ioThreads } of sides) {
      const flags = ioThreads ? [`--io-threads=${ioThreads}`] : [];
      clusters.push(await startForSaturation(binary, { members, flags }));
      await runTool(clusters.at(-1)!, { ...put, total: put.keyCount, tool: loads[0]!.tool });
    }
    for (const load of loads) {
      // Go etcd, the first cluster, has no JIT compiler, so a short warm-up that fills its caches is enough.
      for (const [i, cluster] of clusters.entries())
        await runTool(cluster, { ...load, total: Math.ceil(load.total * (i === 0 ? 0.5 : warmUpRounds)) });
      const figures = clusters.map((): Figures[] => []);
      for (let round = 0; round < rounds; round++) {
        for (const [i, cluster] of inTurn([...clusters.entries()], round))
          figures[i]!.push(await measure(cluster, load));
      }
      for (let i = 1; i < sides.length; i++)
        console.log(`| ${[load.name, sides[i]!.ioThreads, ...cellsOf(figures[i]!, figures[0]!)].join(" | ")} |`);
    }
  } finally {
    for (const cluster of clusters) await cluster.stop();
  }
}

async function measure(cluster: ProcessCluster, load: ToolLoad): Promise<Figures> {
  const { pids } = targetOf(cluster);
  const before = pids.map(threadTimesUs);
  const { throughput } = await runTool(cluster, load);
  const spent = pids.map((pid, i) => [...threadTimesUs(pid)].map(([id, us]) => us - (before[i]!.get(id) ?? 0)));
  const [times] = spent.sort((left, right) => Math.max(...right) - Math.max(...left));
  const busiestUs = Math.max(...times!) / load.total;
  const allUs = times!.reduce((sum, us) => sum + us) / load.total;
  return { busiestUs, allUs, throughput, anonymousMb: anonymousMbOf(cluster) };
}

/** Returns a map from the ID of each thread of a process to its CPU time in microseconds. */
function threadTimesUs(pid: number): Map<string, number> {
  const timeOf = (id: string) => Number.parseInt(readFileSync(`/proc/${pid}/task/${id}/schedstat`, "utf8"), 10) / 1000;
  return new Map(readdirSync(`/proc/${pid}/task`).map((id) => [id, timeOf(id)]));
}

function cellsOf(ours: readonly Figures[], etcd: readonly Figures[]): string[] {
  const of = (rounds: readonly Figures[], figure: keyof Figures) => median(rounds.map((round) => round[figure]))!;
  const busiestUs = of(ours, "busiestUs");
  const etcdUs = of(etcd, "allUs");
  return [
    ...[busiestUs, of(ours, "allUs"), etcdUs].map(brief),
    (etcdUs / busiestUs).toFixed(1),
    `${brief(of(ours, "throughput"))} / ${brief(of(etcd, "throughput"))}`,
    brief(of(ours, "anonymousMb")),
  ];
}

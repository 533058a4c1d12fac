/**
 * `npm run bench -- threads`: the CPU time per operation of the busiest thread, which limits a member however many cores it has. etcd's
 * CPU time divided by it is the number of cores with which etcd catches up. See bench/README.md.
 */
import { readdirSync, readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { median } from "../median.ts";
import { brief, positive } from "./main.ts";
import { SecureCluster } from "./secure-cluster.ts";
import { runClient, runTool, type SimpleLoad, type WatchLoad } from "./simple-load.ts";

const put = { kind: "put", valueBytes: 4096, keyCount: 5000, clients: 64, total: 12_000 } as const;
/** The rows, in the order in which they run. With several members, a row shows the one with the busiest thread: the leader. */
const rows: Readonly<Record<string, { readonly members: number; readonly load: SimpleLoad | WatchLoad }>> = {
  "put-64": { members: 1, load: put },
  "page-500": { members: 1, load: { kind: "page", limit: 500, clients: 8, total: 600 } },
  // More than the record cache holds, so each page is read from the store.
  "page-3500": { members: 1, load: { kind: "page", limit: 3500, clients: 4, total: 80 } },
  "watch-50": { members: 1, load: { kind: "watch", valueBytes: 4096, clients: 50, total: 50_000 } },
  "put-256k": { members: 1, load: { ...put, valueBytes: 256 * 1024, clients: 8, total: 600 } },
  "leader-put-64": { members: 3, load: put },
};
/** Not a row of the table: whether one thread beside the main one helps on two cores. */
const parallel = "parallel";
const tableHead = [
  "| load | I/O threads | busiest thread, µs | all threads, µs | etcd, µs | cores with which etcd catches up | per second: ours / etcd | anonymous MB |",
  "| --- | --- | --- | --- | --- | --- | --- | --- |",
].join("\n");

/** CPU time per operation of one member, operations per second, and memory afterwards. */
type Figures = Readonly<Record<"busiestUs" | "allUs" | "throughput" | "anonymousMb", number>>;

/** A server to measure, and its figures of each round by row. */
interface Side {
  readonly binary: string;
  readonly flags: readonly string[];
  readonly rounds: Map<string, Figures[]>;
}

/** Runs the command and returns its exit code. `ours` is the default of `--exec`. */
export async function main(args: string[], ours: string): Promise<number> {
  // Exiting ends the members and removes their files, which the default action of a signal would not.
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
  const names = values.only?.split(",") ?? Object.keys(rows);
  if (values.only === parallel)
    return compareParallel(values.exec ?? ours, {
      tool: values.benchmark ?? "benchmark",
      rounds: positive("--rounds", values.rounds ?? "3"),
    });
  if (names.some((name) => !(name in rows)))
    throw new Error(`--only takes ${parallel}, or some of ${Object.keys(rows).join(",")}`);
  const run = { tool: values.benchmark ?? "benchmark", scale: positive("--scale", values.scale ?? "1") };
  const counts = (values["io-threads"] ?? "0,8").split(",");
  const etcd: Side = { binary: values.etcd ?? "etcd", flags: [], rounds: new Map() };
  const sides = counts.map((count): Side => {
    return { binary: values.exec ?? ours, flags: [`--io-threads=${count}`], rounds: new Map() };
  });
  for (let round = positive("--rounds", values.rounds ?? "3"); round > 0; round--)
    for (const side of [...sides, etcd]) for (const members of [1, 3]) await runRound(side, { ...run, names, members });
  console.log(tableHead);
  for (const name of names)
    for (const [i, side] of sides.entries())
      console.log(`| ${[name, counts[i], ...cellsOf(name, side, etcd)].join(" | ")} |`);
  return 0;
}

/** Runs the selected rows of one cluster size on a fresh cluster. Half of each load comes first, as a warm-up. */
async function runRound(
  { binary, flags, rounds }: Side,
  { tool, scale, names, members }: { tool: string; scale: number; names: readonly string[]; members: number },
): Promise<void> {
  const selected = Object.entries(rows).filter(([name, row]) => names.includes(name) && row.members === members);
  if (selected.length === 0) return;
  const cluster = await SecureCluster.start(binary, members, flags);
  try {
    await runTool(cluster, { ...put, total: put.keyCount, tool });
    for (const [name, { load }] of selected) {
      const total = Math.ceil(load.total * scale);
      await runTool(cluster, { ...load, total: Math.ceil(total / 2), tool });
      const before = cluster.pids.map(threadTimesUs);
      const { throughput } = await runTool(cluster, { ...load, total, tool });
      const spent = cluster.pids.map((pid, i) =>
        [...threadTimesUs(pid)].map(([id, us]) => us - (before[i]!.get(id) ?? 0)),
      );
      const [times] = spent.sort((left, right) => Math.max(...right) - Math.max(...left));
      const [busiestUs, allUs] = [Math.max(...times!) / total, times!.reduce((sum, us) => sum + us) / total];
      rounds.set(name, [
        ...(rounds.get(name) ?? []),
        { busiestUs, allUs, throughput, anonymousMb: cluster.anonymousMb },
      ]);
    }
  } finally {
    await cluster.stop();
  }
}

/** Prints the rate of pages that our own client gets, which does not decode them, and the p99 of one client's puts beside such pages. */
async function compareParallel(binary: string, { tool, rounds }: { tool: string; rounds: number }): Promise<number> {
  const pages = { kind: "page", limit: 500, clients: 4, total: 400 } as const;
  const sides = [0, 1].map((count) => ({ count, rates: [] as number[], p99s: [] as number[] }));
  for (let round = 0; round < rounds; round++) {
    for (const { count, rates, p99s } of sides) {
      const cluster = await SecureCluster.start(binary, 1, [`--io-threads=${count}`]);
      try {
        await runTool(cluster, { ...put, tool });
        await runClient(cluster, pages);
        rates.push((await runClient(cluster, pages)).throughput);
        let isPutting = true;
        const puts = runTool(cluster, { ...put, clients: 1, total: 500, tool }).finally(() => {
          isPutting = false;
        });
        while (isPutting) await runClient(cluster, pages);
        p99s.push((await puts).p99Ms);
      } finally {
        await cluster.stop();
      }
    }
  }
  console.log("| I/O threads | pages per second | p99 of puts beside pages, ms |\n| --- | --- | --- |");
  for (const { count, rates, p99s } of sides)
    console.log(`| ${count} | ${brief(median(rates)!)} | ${brief(median(p99s)!)} |`);
  return 0;
}

/** Returns the time that each thread of a process has run, by thread ID. */
function threadTimesUs(pid: number): Map<string, number> {
  const timeOf = (id: string) => Number.parseInt(readFileSync(`/proc/${pid}/task/${id}/schedstat`, "utf8"), 10) / 1000;
  return new Map(readdirSync(`/proc/${pid}/task`).map((id) => [id, timeOf(id)]));
}

function cellsOf(name: string, ours: Side, etcd: Side): string[] {
  const of = ({ rounds }: Side, figure: keyof Figures) => median(rounds.get(name)!.map((figures) => figures[figure]))!;
  const [busiestUs, etcdUs] = [of(ours, "busiestUs"), of(etcd, "allUs")];
  return [
    ...[busiestUs, of(ours, "allUs"), etcdUs].map(brief),
    (etcdUs / busiestUs).toFixed(1),
    `${brief(of(ours, "throughput"))} / ${brief(of(etcd, "throughput"))}`,
    brief(of(ours, "anonymousMb")),
  ];
}

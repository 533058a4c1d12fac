/**
 * `npm run bench -- rejoin [--etcd BINARY] [--earlier BINARY] [--store-mb N] [--only NAME,…] [--rounds N]`: the cost
 * of a member's return to a cluster of three.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { numberOption, parseOptions } from "@etcd-ts/test";
import { runCommand } from "../command.ts";
import { brief, markdownTable } from "../comparison.ts";
import { median } from "../median.ts";
import { startCluster } from "../servers.ts";
import { type Absence, figureNames, fill, measureReturn } from "./measure-return.ts";

/** For this long after sending a snapshot, Go's etcd keeps its whole log, which would hide the next round's cost. */
const goLogHoldMs = 30_000;

const scenarios: Readonly<Record<string, Absence>> = {
  restart: { missedPuts: 100 },
  missed: { missedPuts: 20_000 },
  rolled: { missedPuts: 20_000, restartsOthers: true },
  tenfold: { missedPuts: 200_000 },
};

/** Runs the benchmark, prints the medians of its rounds, and returns the exit code. */
export function main(args: readonly string[], binary: string): Promise<number> {
  return runCommand(async () => {
    const options = parseOptions(args, ["etcd", "earlier", "store-mb", "only", "rounds"]);
    const { etcd, earlier, only } = options;
    const storeMb = numberOption(options, "store-mb", 500);
    const rounds = numberOption(options, "rounds", 3);
    if (rounds === 0) throw new Error("--rounds must be positive");

    const known = Object.keys(scenarios);
    const names = typeof only === "string" ? only.split(",") : known;
    if (!names.every((name) => known.includes(name))) throw new Error(`--only takes any of ${known.join(",")}`);

    const rows: string[][] = [];
    for (const [server, path] of Object.entries({ "etcd-ts": binary, earlier, etcd })) {
      if (typeof path === "string") rows.push(...(await measureServer({ server, path, storeMb, names, rounds })));
    }
    console.log(markdownTable(["scenario", "server", ...figureNames], rows));
  });
}

interface ServerRun {
  readonly server: string;
  readonly path: string;
  readonly storeMb: number;
  readonly names: readonly string[];
  readonly rounds: number;
}

/** Fills one cluster, runs all scenarios on it, and returns their rows. */
async function measureServer({ server, path, storeMb, names, rounds }: ServerRun): Promise<string[][]> {
  const cluster = await startCluster(path, { members: 3 });
  try {
    await fill(cluster, storeMb);

    const rows: string[][] = [];
    for (const name of names) {
      const runs: number[][] = [];
      for (let round = 1; round <= rounds; round++) {
        runs.push(await measureReturn(cluster, scenarios[name]!));
        console.error(`round ${round}, ${name}, ${server}: ${runs.at(-1)!.map(brief).join("  ")}`);
        if (server === "etcd" && name !== "restart") await sleep(goLogHoldMs);
      }
      rows.push([name, server, ...figureNames.map((_, at) => brief(median(runs.map((run) => run[at]!))!))]);
    }
    return rows;
  } finally {
    await cluster.stop();
  }
}

/**
 * `npm run bench -- rejoin [--etcd BINARY] [--earlier BINARY] [--store-mb N] [--only NAME,…] [--rounds N]`: the cost
 * of a member's return to a cluster of three.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { numberOption, type ProcessCluster, parseOptions } from "@etcd-ts/test";
import { runCommand } from "../../measuring/command.ts";
import { brief, markdownTable } from "../../measuring/comparison.ts";
import { inTurn } from "../../measuring/in-turn.ts";
import { median } from "../../measuring/median.ts";
import { startCluster } from "../../measuring/servers.ts";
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

    const servers: Server[] = [];
    try {
      for (const [name, path] of Object.entries({ "etcd-ts": binary, earlier, etcd })) {
        if (typeof path !== "string") continue;
        servers.push({ name, cluster: await startCluster(path, { members: 3 }), readyAtMs: 0 });
        await fill(servers.at(-1)!.cluster, storeMb);
      }
      console.log(tableOf(await measureRounds(servers, names, rounds)));
    } finally {
      for (const { cluster } of servers) await cluster.stop();
    }
  });
}

/** One server's cluster, and the time from which its next return may be measured. */
interface Server {
  readonly name: string;
  readonly cluster: ProcessCluster;
  readyAtMs: number;
}

/** The figures of one return. */
interface Result {
  readonly scenario: string;
  readonly server: string;
  readonly figures: readonly number[];
}

/** Runs each scenario once per round on each server, so that a change of the machine's speed affects them all. */
async function measureRounds(servers: readonly Server[], names: readonly string[], rounds: number): Promise<Result[]> {
  const results: Result[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const scenario of names) {
      for (const server of inTurn(servers, round)) {
        await sleep(Math.max(0, server.readyAtMs - performance.now()));
        const figures = await measureReturn(server.cluster, scenarios[scenario]!);
        if (server.name === "etcd" && scenario !== "restart") server.readyAtMs = performance.now() + goLogHoldMs;

        console.error(`round ${round + 1}, ${scenario}, ${server.name}: ${figures.map(brief).join("  ")}`);
        results.push({ scenario, server: server.name, figures });
      }
    }
  }
  return results;
}

/** Returns a table with the medians of each scenario and server. */
function tableOf(results: readonly Result[]): string {
  const rows = new Map<string, string[]>();
  for (const { scenario, server } of results) {
    const runs = results.filter((one) => one.scenario === scenario && one.server === server);
    const medians = figureNames.map((_, at) => brief(median(runs.map(({ figures }) => figures[at]!))!));
    rows.set(`${scenario} ${server}`, [scenario, server, ...medians]);
  }
  return markdownTable(["scenario", "server", ...figureNames], [...rows.values()]);
}

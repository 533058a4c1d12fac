/**
 * `npm run bench -- shapes`: compares etcd-ts and Go etcd under production-like loads: mutual TLS, kilobyte values and
 * paginated reads. Each round starts fresh clusters, and runs every load on one server and then on the other. See
 * bench/README.md.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { ProcessCluster } from "@etcd-ts/test";
import { positive, runCommand } from "../../measuring/command.ts";
import { brief } from "../../measuring/comparison.ts";
import { median } from "../../measuring/median.ts";
import { pairedRatio, ratioText } from "../../measuring/paired-ratio.ts";
import { anonymousMbOf, cpuUsOf, type Side } from "../../measuring/servers.ts";
import { startForSaturation } from "./mutual-tls.ts";
import { type ScenarioOptions, type Step, scenariosOf, stepsFor } from "./scenarios.ts";

const columns = ["throughput", "p99Ms", "cpuUs", "anonymousMb"] as const;
const tableHead = [
  "| load | per second (ratio) | p99, ms | CPU µs per request | anonymous MB per member |",
  "| --- | --- | --- | --- | --- |",
].join("\n");

type Figures = Partial<Record<(typeof columns)[number], number>>;
/** The figures of one table row: for each server, a list with one item per round. */
type Rounds = Figures[][];

/** Runs the command and returns its exit code. `ours` is the default of `--exec`. */
export function main(args: string[], ours: string): Promise<number> {
  return runCommand(async () => {
    const text = { type: "string" } as const;
    const options = { etcd: text, exec: text, benchmark: text, only: text, rounds: text, scale: text };
    const { values } = parseArgs({ args, options });

    const shapes = {
      binaries: { ours: values.exec ?? ours, etcd: values.etcd ?? "etcd" },
      rounds: positive("--rounds", values.rounds ?? "3"),
      rows: values.only?.split(","),
      tool: values.benchmark,
      scale: positive("--scale", values.scale ?? "1"),
    };
    await compareShapes(shapes, console.log);
  });
}

/** The server binaries to compare, and the table rows to measure. */
export interface ShapesOptions extends ScenarioOptions {
  readonly binaries: Record<Side, string>;
  readonly rounds: number;
  /** The names of the rows to measure; undefined selects all rows. */
  readonly rows: readonly string[] | undefined;
}

/** Measures the rows, and passes the lines of their Markdown table to `print` as they become known. */
export async function compareShapes(options: ShapesOptions, print: (line: string) => void): Promise<void> {
  const binaries = [options.binaries.ours, options.binaries.etcd];
  const scenarios = scenariosOf(options);

  const known = scenarios.flatMap(({ steps }) => steps.flatMap(({ row }) => row ?? []));
  const rows = options.rows ?? known;
  const unknown = rows.find((row) => !known.includes(row));
  if (unknown !== undefined) throw new Error(`unknown row "${unknown}" in --only; choose from ${known.join(",")}`);

  print(tableHead);
  for (const scenario of scenarios) {
    const steps = stepsFor(scenario, rows);
    const results = new Map<Step, Rounds>(steps.map((step) => [step, binaries.map(() => [])]));
    for (let round = 0; round < options.rounds && steps.length > 0; round++) {
      await runRound(results, { binaries, members: scenario.members, isReversed: round % 2 === 1 });
    }
    for (const [{ row }, rounds] of results) if (row !== undefined) print(tableLine(row, rounds));
  }
}

/** Runs each step on both servers and adds the figures to `results`. A cluster starts right before its first step. */
async function runRound(
  results: ReadonlyMap<Step, Rounds>,
  { binaries, members, isReversed }: { binaries: readonly string[]; members: number; isReversed: boolean },
): Promise<void> {
  const clusters = new Map<number, ProcessCluster>();
  const sides = isReversed ? [1, 0] : [0, 1];
  try {
    for (const [step, rounds] of results) {
      await sleep(step.pauseMs ?? 0);
      for (const side of sides) {
        const cluster = clusters.get(side) ?? (await startForSaturation(binaries[side]!, { members }));
        clusters.set(side, cluster);
        rounds[side]!.push(await runStep(step, cluster));
      }
    }
  } finally {
    for (const cluster of clusters.values()) await cluster.stop();
  }
}

async function runStep(step: Step, cluster: ProcessCluster): Promise<Figures> {
  const cpuBeforeUs = cpuUsOf(cluster);
  const result = await step.run?.(cluster);
  const cpuUs = cpuUsOf(cluster);
  const anonymousMb = anonymousMbOf(cluster);
  if (result === undefined) return { anonymousMb };
  return { ...result, cpuUs: (cpuUs - cpuBeforeUs) / result.operations, anonymousMb };
}

function tableLine(row: string, rounds: Rounds): string {
  const cells = columns.map((column) => {
    const [ours = [], etcd = []] = rounds.map((side) => side.flatMap((figures) => figures[column] ?? []));
    if (ours.length === 0) return "";
    return `${brief(median(ours)!)} / ${brief(median(etcd)!)}${ratioText(pairedRatio(ours, etcd))}`;
  });
  return `| ${[row, ...cells].join(" | ")} |`;
}

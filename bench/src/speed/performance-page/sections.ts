/** Defines the generated sections of docs/performance.md: how each is measured, and how it is formatted as Markdown. */

import { loads } from "../../generator/loads.ts";
import { onQuietHost } from "../../measuring/quiet-host.ts";
import type { Effort, Side } from "../../measuring/servers.ts";
import { measureBigStore } from "../big-store.ts";
import { comparisonTable, nodeLeaseLoad, ordinaryLoad, runDays, summaryOf } from "../day/index.ts";
import { fullEffort, measureLoad } from "../main.ts";
import { type Row, tableFoot, tableHead, tableLine } from "../report.ts";
import { compareShapes } from "../shapes/index.ts";
import { ratioChart } from "./ratio-chart.ts";

/** The name of the chart's file, which is next to the page. */
export const chartFile = "ordinary-day.svg";

/** The server binaries to compare, and the number and length of the rounds. */
export interface SectionOptions {
  readonly binaries: Record<Side, string>;
  readonly rounds: number;
  /** A multiplier for the length of each round. Below 1, it also shrinks the big store. */
  readonly scale: number;
}

/** The result of running the measurements for one section of the performance page. */
export interface Section {
  /** Paragraphs and tables, in Markdown. */
  readonly blocks: readonly string[];
  /** How the section was measured, such as "Medians of 3 runs". The page appends a description of the machine. */
  readonly method: string;
  readonly chart?: string;
}

/** Map from a section's name to the function that measures it, in the order of the page. */
export const sections: Readonly<Record<string, (options: SectionOptions) => Promise<Section>>> = {
  day,
  kubernetes,
  "three-members": threeMembers,
  production,
  "one-member": oneMember,
};

/** Returns the names in a list that is separated by commas. Throws if one is no section's. */
export function sectionsNamed(list: string): string[] {
  const names = list.split(",");
  const unknown = names.find((name) => !Object.hasOwn(sections, name));
  if (unknown === undefined) return names;

  throw new Error(`unknown section "${unknown}" in --only; choose from ${Object.keys(sections).join(",")}`);
}

async function day({ binaries, rounds, scale }: SectionOptions): Promise<Section> {
  const seconds = Math.ceil(60 * scale);
  const { fresh, warm } = await runDays(binaries, { load: ordinaryLoad, rounds, seconds, measuresWarm: true });
  const summary = summaryOf(warm, ordinaryLoad.writeName);

  return {
    blocks: [
      `![The ratios of the medians below, as a bar chart](${chartFile})`,
      comparisonTable("warm, per member", summary),
      comparisonTable("after the start, per member", summaryOf(fresh, ordinaryLoad.writeName)),
    ],
    method: `Medians of ${rounds} runs, with ${seconds} s for each table`,
    chart: ratioChart("An ordinary day: warm members of etcd-ts compared with etcd (less is better)", summary),
  };
}

async function kubernetes({ binaries, rounds, scale }: SectionOptions): Promise<Section> {
  const seconds = Math.ceil(60 * scale);
  const { fresh } = await runDays(binaries, { load: nodeLeaseLoad, rounds, seconds, measuresWarm: false });

  return {
    blocks: [comparisonTable("after the start, per member", summaryOf(fresh, nodeLeaseLoad.writeName))],
    method: `Medians of ${rounds} runs of ${seconds} s`,
  };
}

async function threeMembers(options: SectionOptions): Promise<Section> {
  const rows = await measureLoads(["go-put-1", "go-put-8", "go-put-64", "go-get-8"], options);

  return {
    blocks: [
      "Clients that behave like Go's send puts of 256 bytes or linearizable gets, without TLS. " +
        "For example, `go-put-8` is eight clients that send puts. RSS is the sum of all members.",
      ...tableOf(rows),
    ],
    method: `Medians of ${options.rounds} rounds of ${effortOf(options).seconds} s`,
  };
}

async function production({ binaries, rounds, scale }: SectionOptions): Promise<Section> {
  const rows = ["put-8-cold", "put-8", "put-64", "page-500", "put-256k", "kubernetes", "burst", "burst-after-pause"];
  const lines: string[] = [];
  await compareShapes({ binaries, rounds, scale, rows, tool: undefined }, (line) => lines.push(line));

  return { blocks: [lines.join("\n")], method: `Medians of ${rounds} rounds on fresh clusters` };
}

async function oneMember(options: SectionOptions): Promise<Section> {
  const effort = effortOf(options);
  const rows = await measureLoads(["put-1000", "get-256", "watch-1x1000"], options);
  rows.push(...(await measureBigStore({ binaries: options.binaries, effort })));

  const keys = effort.bigStoreKeys.toLocaleString("en");
  return {
    blocks: tableOf(rows),
    method:
      `\`fill-1m\` and \`memory-1m\` are from one run with ${keys} keys, ` +
      `and the other rows are medians of ${effort.rounds} rounds of ${effort.seconds} s`,
  };
}

function effortOf({ rounds, scale }: SectionOptions): Effort {
  return {
    ...fullEffort,
    rounds,
    seconds: fullEffort.seconds * scale,
    unmeasuredSeconds: fullEffort.unmeasuredSeconds * scale,
    bigStoreKeys: Math.ceil(fullEffort.bigStoreKeys * Math.min(1, scale)),
    client: "wire",
  };
}

async function measureLoads(names: readonly string[], options: SectionOptions): Promise<Row[]> {
  const rows: Row[] = [];
  for (const load of loads.filter(({ name }) => names.includes(name))) {
    rows.push(await onQuietHost(() => measureLoad(load, { binaries: options.binaries, effort: effortOf(options) })));
  }
  return rows;
}

function tableOf(rows: readonly Row[]): string[] {
  const table = [tableHead, ...rows.map(tableLine)].join("\n");
  return rows.some(({ generatorBound }) => generatorBound.length > 0) ? [table, tableFoot] : [table];
}

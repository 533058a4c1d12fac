/**
 * Builds the rows of the report. A row has the median figures of etcd-ts and Go etcd under one load, and their ratio.
 * It is output in a table for people and as JSON for tools.
 */
import { brief } from "../measuring/comparison.ts";
import type { Figures, Measurement } from "../measuring/measurement.ts";
import { median } from "../measuring/median.ts";
import { type PairedRatio, pairedRatio, ratioText } from "../measuring/paired-ratio.ts";
import type { Side } from "../measuring/servers.ts";

/** Figures of both servers under one load. */
export interface Row {
  readonly load: string;
  readonly ours: Figures;
  readonly etcd: Figures;
  readonly ratio: Partial<Record<keyof Figures, PairedRatio>>;
  /**
   * The servers for which the load generator used over 0.9 cores in the median round. These servers may be faster than
   * reported.
   */
  readonly generatorBound: readonly Side[];
}

const names = ["throughput", "p50Ms", "p99Ms", "cpuUsPerOp", "rssMb"] as const satisfies readonly (keyof Figures)[];

/** The fraction of a CPU core at which the load generator counts as the bottleneck. */
const busyMost = 0.9;

/** Returns the row for one load: each server's medians over all rounds, and their paired ratios. */
export function rowOf(load: string, rounds: { ours: readonly Measurement[]; etcd: readonly Measurement[] }): Row {
  const ours = medianFigures(rounds.ours);
  const etcd = medianFigures(rounds.etcd);
  const isBound = (of: readonly Measurement[]): boolean => (median(of.map((m) => m.generatorBusy)) ?? 0) > busyMost;
  const generatorBound = (["ours", "etcd"] as const).filter((who) => isBound(rounds[who]));
  const series = (side: Side, name: keyof Figures) => rounds[side].map(({ figures }) => figures[name]);
  const ratio = Object.fromEntries(
    names.map((name) => [name, pairedRatio(series("ours", name), series("etcd", name))]),
  );
  return { load, ours, etcd, ratio, generatorBound };
}

function medianFigures(measurements: readonly Measurement[]): Figures {
  const of = (name: keyof Figures): number | undefined =>
    median(measurements.map(({ figures }) => figures[name]).filter((value) => value !== undefined));
  return Object.fromEntries(names.map((name) => [name, of(name)]));
}

/** The heading of the table, as Markdown. */
export const tableHead = [
  "| load | per second (ratio) | p50, ms | p99, ms | CPU µs/op (ratio) | RSS, MB (ratio) |",
  "| --- | --- | --- | --- | --- | --- |",
].join("\n");

/** One line of the table, as Markdown. */
export function tableLine({ load, ours, etcd, ratio, generatorBound }: Row): string {
  const pair = (name: keyof Figures): string => `${cellOf(ours[name])} / ${cellOf(etcd[name])}`;
  const times = (name: keyof Figures): string => ratioText(ratio[name]);
  const mark = (side: Side): string => (generatorBound.includes(side) ? "¹" : "");
  const throughputs = `${cellOf(ours.throughput)}${mark("ours")} / ${cellOf(etcd.throughput)}${mark("etcd")}`;
  const cells = [
    load,
    throughputs + times("throughput"),
    pair("p50Ms"),
    pair("p99Ms"),
    pair("cpuUsPerOp") + times("cpuUsPerOp"),
    pair("rssMb") + times("rssMb"),
  ];
  return `| ${cells.join(" | ")} |`;
}

/** The table's footnote, which explains the ¹ mark on a throughput that the load generator has limited. */
export const tableFoot = "¹ The load generator used more than 0.9 cores, so this server may be faster than that.";

function cellOf(value: number | undefined): string {
  return value === undefined ? "–" : brief(value);
}

/** Turns the runs of the `day` benchmark into tables of medians. */
import { brief, type Comparison, markdownTable } from "../../measuring/comparison.ts";
import { median } from "../../measuring/median.ts";
import { type PairedRatio, pairedRatio, ratioText } from "../../measuring/paired-ratio.ts";
import type { Side } from "../../measuring/servers.ts";
import type { Costs } from "./cluster-costs.ts";
import type { DayPeriod, DayPeriods } from "./day-run.ts";

/**
 * The name of a row, and a function that reads the row's figure from one run. A row is left out unless both servers
 * have the figure.
 */
type Figure = readonly [name: string, read: (run: DayPeriod) => number | undefined];

type PairedComparison = Comparison & { readonly ratio: PairedRatio | undefined };

const counts: readonly (readonly [name: string, field: keyof Costs])[] = [
  ["wake-ups", "wakeUps"],
  ["socket writes", "socketWrites"],
  ["socket writes to peers", "peerWrites"],
  ["WAL fsyncs", "walSyncs"],
  ["backend commits", "backendCommits"],
  ["KiB written to the device", "deviceKib"],
];

/** Returns the rows of the summary table: a member's CPU use, memory, latency and disk writes. */
export function summaryOf(runs: DayPeriods, writeName: string): PairedComparison[] {
  return compare(runs, [
    ["CPU, millicores", ({ loaded }) => loaded.cpuMs / loaded.seconds],
    ["CPU when idle, millicores", ({ idle }) => idle && idle.cpuMs / idle.seconds],
    ["RSS, MB", ({ rssMb }) => rssMb],
    ["anonymous memory, MB", ({ anonymousMb }) => anonymousMb],
    [`${writeName} p50, ms`, ({ writes }) => writes.percentileMs(0.5)],
    [`${writeName} p99, ms`, ({ writes }) => writes.percentileMs(0.99)],
    ["get p50, ms", ({ reads }) => reads?.percentileMs(0.5)],
    ["get p99, ms", ({ reads }) => reads?.percentileMs(0.99)],
    [`KiB written to the device per ${writeName}`, ({ loaded, writes }) => loaded.deviceKib / writes.count],
  ]);
}

/**
 * Returns the Markdown table of a member's wake-ups, socket writes and disk writes, per request and per idle second.
 */
export function countsTable(runs: DayPeriods): string {
  const perRequest = counts.map(([name, field]): Figure => {
    return [`${name} per request`, ({ loaded, writes, reads }) => loaded[field] / (writes.count + (reads?.count ?? 0))];
  });
  const perIdleSecond = counts.map(([name, field]): Figure => {
    return [`${name} per idle second`, ({ idle }) => idle && idle[field] / idle.seconds];
  });
  return comparisonTable("per member", compare(runs, [...perRequest, ...perIdleSecond]));
}

/** Returns a Markdown table with one row for each figure, and the paired ratio of etcd-ts to etcd. */
export function comparisonTable(heading: string, comparisons: readonly PairedComparison[]): string {
  const rows = comparisons.map(({ name, ours, etcd, ratio }) => [name, brief(ours) + ratioText(ratio), brief(etcd)]);
  return markdownTable([heading, "etcd-ts (ratio)", "etcd"], rows);
}

function compare(runs: DayPeriods, figures: readonly Figure[]): PairedComparison[] {
  return figures.flatMap(([name, read]) => {
    const medianOf = (side: Side) => median(runs[side].map((run) => read(run) ?? Number.NaN).filter(Number.isFinite));
    const ours = medianOf("ours");
    const etcd = medianOf("etcd");
    const ratio = pairedRatio(runs.ours.map(read), runs.etcd.map(read));
    return ours === undefined || etcd === undefined ? [] : { name, ours, etcd, ratio };
  });
}

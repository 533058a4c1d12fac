/** The performance budgets under etcd's `benchmark` tool, and the comparison of measured rounds with them. */
import { brief } from "../../measuring/comparison.ts";
import { median } from "../../measuring/median.ts";
import type { Side } from "../../measuring/servers.ts";

/** A load of 256-byte values, and the ratios to etcd that it must reach. */
export interface Budget {
  readonly name: string;
  readonly members: number;
  readonly kind: "put" | "get";
  readonly clients: number;
  readonly connections: number;
  /** The number of requests in one round. */
  readonly total: number;
  readonly throughputMin: number;
  readonly cpuMax?: number;
  readonly p99Max?: number;
}

/** The figures of one server in one round. CPU times are per request, and cover all members. */
export interface RoundFigures {
  readonly throughput: number;
  readonly p99Ms: number;
  readonly cpuUs: number;
}

/** The figures of both servers in one round. */
export type Round = Record<Side, RoundFigures>;

const clusterPut = { members: 3, kind: "put" } as const;
const clusterGet = { members: 3, kind: "get" } as const;
const twiceAtHalfTheCpu = { throughputMin: 2, cpuMax: 0.5 };
const oneMember = { members: 1, total: 60_000, throughputMin: 2, p99Max: 1 };

/** The budgets, in the order in which they are measured. */
export const budgets: readonly Budget[] = [
  { name: "put-64", ...clusterPut, clients: 64, connections: 64, total: 20_000, ...twiceAtHalfTheCpu },
  { name: "put-8", ...clusterPut, clients: 8, connections: 8, total: 6_000, ...twiceAtHalfTheCpu },
  { name: "put-1", ...clusterPut, clients: 1, connections: 1, total: 1_500, throughputMin: 1.15 },
  { name: "get-8", ...clusterGet, clients: 8, connections: 8, total: 12_000, throughputMin: 1.8 },
  { name: "put-1000", ...oneMember, kind: "put", clients: 1_000, connections: 50 },
  { name: "get-256", ...oneMember, kind: "get", clients: 256, connections: 32 },
];

/** The heading of the result table, as Markdown. */
export const tableHead = [
  "| load | members | per second | throughput ratio (range) | CPU ratio | p99 ratio | budget |",
  "| --- | --- | --- | --- | --- | --- | --- |",
].join("\n");

/**
 * Returns the table line for at least one round. Each ratio is the median of the rounds' ratios, so that a change of
 * the machine's speed between rounds cancels out. The ratios are rounded in etcd's favour, so that one that misses its
 * limit is never shown as equal to it.
 */
export function tableLine(budget: Budget, rounds: readonly Round[]): string {
  const ratiosOf = (figure: keyof RoundFigures) => rounds.map(({ ours, etcd }) => ours[figure] / etcd[figure]);
  const rateOf = (side: Side) => brief(median(rounds.map((round) => round[side].throughput))!);
  const throughputs = ratiosOf("throughput");
  const throughput = median(throughputs)!;
  const cpu = median(ratiosOf("cpuUs"))!;
  const p99 = median(ratiosOf("p99Ms"))!;

  const missed: string[] = [];
  if (throughput < budget.throughputMin) missed.push(`throughput ≥ ${budget.throughputMin}`);
  if (budget.cpuMax !== undefined && cpu > budget.cpuMax) missed.push(`CPU ≤ ${budget.cpuMax}`);
  if (budget.p99Max !== undefined && p99 > budget.p99Max) missed.push(`p99 ≤ ${budget.p99Max}`);

  const extremes = [Math.min(...throughputs), Math.max(...throughputs)];
  const range = extremes.map((ratio) => hundredths(ratio, Math.floor)).join(" to ");
  const cells = [
    budget.name,
    budget.members,
    `${rateOf("ours")} / ${rateOf("etcd")}`,
    `${hundredths(throughput, Math.floor)} (${range})`,
    hundredths(cpu, Math.ceil),
    hundredths(p99, Math.ceil),
    missed.length === 0 ? "holds" : `missed: ${missed.join(", ")}`,
  ];
  return `| ${cells.join(" | ")} |`;
}

function hundredths(ratio: number, round: (value: number) => number): string {
  return (round(100 * ratio) / 100).toFixed(2);
}

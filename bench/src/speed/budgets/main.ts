/**
 * `npm run bench -- budgets`: compares etcd-ts and Go etcd under etcd's own `benchmark` tool, and says which
 * performance budgets hold. See bench/README.md.
 */
import { parseArgs } from "node:util";
import type { ProcessCluster } from "@etcd-ts/test";
import { runBenchmarkTool } from "../../measuring/benchmark-tool.ts";
import { positive, runCommand } from "../../measuring/command.ts";
import { inTurn } from "../../measuring/in-turn.ts";
import { cpuUsOf, type Side, sides, startCluster, targetOf } from "../../measuring/servers.ts";
import { type Budget, budgets, type Round, type RoundFigures, tableHead, tableLine } from "./budget-table.ts";

/** The number of requests before the first round, with which V8 compiles the request path. */
const warmUpTotal = 100_000;
const warmUpClients = 64;
const valueBytes = 256;
const readKey = "read";
const commands = {
  put: ["put", "--key-size=8", `--val-size=${valueBytes}`, "--sequential-keys", "--key-space-size=100000"],
  get: ["range", readKey, "--consistency=l"],
};

interface Settings {
  readonly binaries: Record<Side, string>;
  readonly tool: string;
  readonly rounds: number;
}

/** Runs the command and returns its exit code. `ours` is the default of `--exec`. */
export function main(args: string[], ours: string): Promise<number> {
  return runCommand(async () => {
    const text = { type: "string" } as const;
    const options = { etcd: text, exec: text, benchmark: text, only: text, rounds: text };
    const { values } = parseArgs({ args, options });

    const settings = {
      binaries: { ours: values.exec ?? ours, etcd: values.etcd ?? "etcd" },
      tool: values.benchmark ?? "benchmark",
      rounds: positive("--rounds", values.rounds ?? "15"),
    };
    const selected = values.only?.split(",").map(budgetNamed) ?? budgets;

    console.log(tableHead);
    for (const budget of selected) console.log(tableLine(budget, await measure(budget, settings)));
  });
}

function budgetNamed(name: string): Budget {
  const found = budgets.find((budget) => budget.name === name);
  if (found !== undefined) return found;

  throw new Error(`unknown load "${name}" in --only; choose from ${budgets.map((budget) => budget.name).join(",")}`);
}

/** Starts and warms up a fresh cluster of each server, then measures them alternately. */
async function measure(budget: Budget, { binaries, tool, rounds }: Settings): Promise<Round[]> {
  const clusters = new Map<Side, ProcessCluster>();
  try {
    for (const side of sides) {
      const cluster = await startCluster(binaries[side], budget);
      clusters.set(side, cluster);
      await warmUp(cluster, budget, tool);
    }

    const results: Round[] = [];
    for (let round = 0; round < rounds; round++) {
      const figures: Partial<Round> = {};
      for (const side of inTurn(sides, round)) figures[side] = await runLoad(clusters.get(side)!, budget, tool);
      results.push(figures as Round);
    }
    return results;
  } finally {
    for (const cluster of clusters.values()) await cluster.stop();
  }
}

/** Writes the key that gets read, and sends the budget's kind of request from many clients, then the load itself. */
async function warmUp(cluster: ProcessCluster, budget: Budget, tool: string): Promise<void> {
  const body = JSON.stringify({ key: btoa(readKey), value: btoa("v".repeat(valueBytes)) });
  const response = await fetch(`${cluster.members[0]!.clientUrl}/v3/kv/put`, { method: "POST", body });
  if (!response.ok) throw new Error(`the put of "${readKey}" failed: ${await response.text()}`);

  await runLoad(cluster, { ...budget, clients: warmUpClients, connections: warmUpClients, total: warmUpTotal }, tool);
  await runLoad(cluster, budget, tool);
}

async function runLoad(cluster: ProcessCluster, load: Budget, tool: string): Promise<RoundFigures> {
  const args = [
    `--endpoints=${targetOf(cluster).endpoints.join(",")}`,
    `--conns=${load.connections}`,
    `--clients=${load.clients}`,
    ...commands[load.kind],
    `--total=${load.total}`,
  ];

  const cpuBeforeUs = cpuUsOf(cluster);
  const report = await runBenchmarkTool(tool, args);
  return { ...report, cpuUs: (cpuUsOf(cluster) - cpuBeforeUs) / load.total };
}

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Budget, budgets, type Round, tableLine } from "./budget-table.ts";

const budgetOf = (name: string): Budget => budgets.find((budget) => budget.name === name)!;

function roundOf(ours: number, etcd: number, { cpuUs = 40, p99Ms = 5 } = {}): Round {
  return { ours: { throughput: ours, cpuUs, p99Ms }, etcd: { throughput: etcd, cpuUs: 100, p99Ms: 10 } };
}

test("a ratio is the median of the rounds' ratios, not the ratio of the medians", () => {
  const rounds = [roundOf(4_200, 2_000), roundOf(5_000, 3_000), roundOf(8_800, 4_000)];

  const line = tableLine(budgetOf("put-64"), rounds);

  assert.equal(line, "| put-64 | 3 | 5,000 / 3,000 | 2.10 (1.66 to 2.20) | 0.40 | 0.50 | holds |");
});

test("the verdict names each limit of the load that is missed, and no other", () => {
  const rounds = [roundOf(1_900, 1_000, { cpuUs: 60, p99Ms: 20 })];

  assert.match(tableLine(budgetOf("put-64"), rounds), /\| missed: throughput ≥ 2, CPU ≤ 0.5 \|$/);
  assert.match(tableLine(budgetOf("get-256"), rounds), /\| missed: throughput ≥ 2, p99 ≤ 1 \|$/);
  assert.match(tableLine(budgetOf("get-8"), rounds), /\| holds \|$/);
});

test("a ratio that just misses its limit is not rounded to that limit", () => {
  const line = tableLine(budgetOf("put-64"), [roundOf(1_998, 1_000, { cpuUs: 50.2, p99Ms: 10.02 })]);

  assert.match(line, /\| 1\.99 \(1\.99 to 1\.99\) \| 0\.51 \| 1\.01 \| missed: /);
});

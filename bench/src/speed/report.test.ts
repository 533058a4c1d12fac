import assert from "node:assert/strict";
import { test } from "node:test";
import { median } from "../measuring/median.ts";
import { rowOf, tableLine } from "./report.ts";

const round = (throughput: number, generatorBusy = 0.5) => ({ figures: { throughput, p50Ms: 1 }, generatorBusy });

test("median() returns the middle value or the mean of the two middle values, and undefined for an empty list", () => {
  assert.equal(median([3, 1, 2]), 2);
  assert.equal(median([4, 1, 2, 3]), 2.5);
  assert.equal(median([]), undefined);
});

test("rowOf() takes each server's median over the rounds, and the median of the rounds' ratios", () => {
  const row = rowOf("put-1", { ours: [round(10), round(30), round(20)], etcd: [round(10), round(5), round(90)] });
  assert.equal(row.ours.throughput, 20);
  assert.equal(row.etcd.throughput, 10);
  assert.equal(row.ratio.throughput?.value, 1);
  assert.equal(row.ratio.rssMb, undefined);
});

test("rowOf() lists the servers whose results were limited by a saturated load generator", () => {
  const row = rowOf("put-1", { ours: [round(10, 0.99)], etcd: [round(10, 0.4)] });
  assert.deepEqual(row.generatorBound, ["ours"]);
});

test("tableLine() prints a dash for each figure that was not measured", () => {
  const row = rowOf("put-1", { ours: [], etcd: [round(1234.5)] });
  assert.equal(tableLine(row), "| put-1 | – / 1,235 | – / 1.00 | – / – | – / – | – / – |");
});

test("tableLine() marks the throughput that the load generator has limited, and rounds a large ratio", () => {
  const row = rowOf("count", { ours: [round(2469, 0.99)], etcd: [round(2)] });
  assert.match(tableLine(row), /^\| count \| 2,469¹ \/ 2\.00 \(1,235\) \|/);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { ratioChart } from "./ratio-chart.ts";

test("ratioChart() draws bars in proportion to the ratios, and omits a figure for which etcd's value is 0", () => {
  const chart = ratioChart("title", [
    { name: "CPU", ours: 50, etcd: 100 },
    { name: "memory", ours: 6, etcd: 3 },
    { name: "disk", ours: 1, etcd: 0 },
  ]);

  const widths = Array.from(chart.matchAll(/<rect x=.* width="([\d.]+)"/g), ([, width]) => Number(width));
  assert.deepEqual(widths, [82.5, 330]);
});

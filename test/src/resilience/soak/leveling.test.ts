/** Tests that `trendOf`, the soak test's leak detection, correctly classifies synthetic series as level or growing. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { trendOf } from "./leveling.ts";

const isLevel = (at: (index: number) => number) =>
  trendOf(
    Array.from({ length: 720 }, (_, index) => at(index)),
    4,
  ).isLevel;

test("trendOf() reports that a warm-up ramp and a sawtooth both level off", () => {
  assert.ok(isLevel((index) => Math.min(index, 200)));
  assert.ok(isLevel((index) => 100 + (index % 50)));
});

test("trendOf() reports that neither a steady leak nor a late leak levels off", () => {
  assert.ok(!isLevel((index) => 100 + index / 12));
  assert.ok(!isLevel((index) => 100 + Math.max(0, index - 600)));
});

test("trendOf() does not report that a series levels off if it has only three samples", () => {
  assert.ok(!trendOf([1, 1, 1], 4).isLevel);
});

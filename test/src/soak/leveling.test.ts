/** Tests whether the soak test's leak detection, `trendOf`, judges synthetic series as level or growing. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { trendOf } from "./leveling.ts";

const isLevel = (at: (index: number) => number) =>
  trendOf(
    Array.from({ length: 720 }, (_, index) => at(index)),
    4,
  ).isLevel;

test("trendOf() judges a warm-up ramp and a sawtooth as level", () => {
  assert.ok(isLevel((index) => Math.min(index, 200)));
  assert.ok(isLevel((index) => 100 + (index % 50)));
});

test("trendOf() judges a steady leak and a late leak as not level", () => {
  assert.ok(!isLevel((index) => 100 + index / 12));
  assert.ok(!isLevel((index) => 100 + Math.max(0, index - 600)));
});

test("trendOf() does not judge a series of three samples as level", () => {
  assert.ok(!trendOf([1, 1, 1], 4).isLevel);
});

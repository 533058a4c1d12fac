/** The soak's verdict on series whose shape is known. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { trendOf } from "./leveling.ts";

const isLevel = (at: (index: number) => number) =>
  trendOf(
    Array.from({ length: 720 }, (_, index) => at(index)),
    4,
  ).isLevel;

test("warm-up and a sawtooth are level", () => {
  assert.ok(isLevel((index) => Math.min(index, 200)));
  assert.ok(isLevel((index) => 100 + (index % 50)));
});

test("a steady leak and a late one are not level", () => {
  assert.ok(!isLevel((index) => 100 + index / 12));
  assert.ok(!isLevel((index) => 100 + Math.max(0, index - 600)));
});

test("too few samples are not level", () => {
  assert.ok(!trendOf([1, 1, 1], 4).isLevel);
});

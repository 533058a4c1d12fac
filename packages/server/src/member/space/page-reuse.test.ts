import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "../../ports/testing/index.ts";
import { PageReuse } from "./page-reuse.ts";

/** Observes one interval of a minute for each list of sizes, and then a compaction. */
function after(...intervals: number[][]) {
  const clock = new FakeClock();
  const reuse = new PageReuse(clock);
  for (const [revision, sizes] of intervals.entries()) {
    for (const size of sizes) reuse.observe({ usedBytes: size, currentBytes: 0 }, revision);
    clock.advance(60_000);
  }
  reuse.observe({ usedBytes: 0, currentBytes: 0 }, intervals.length);
  return { clock, reuse };
}

test("growth that recurs is expected again, until two intervals have passed without a compaction", () => {
  const { clock, reuse } = after([10, 30], [30, 10, 35]);
  clock.advance(120_000);
  assert.equal(reuse.expectedBytes, 20);
  clock.advance(1);
  assert.equal(reuse.expectedBytes, 0);
});

test("one burst, deletes in several steps, and growth of long ago are not expected again", () => {
  assert.equal(after([0, 900]).reuse.expectedBytes, 0);
  assert.equal(after([10, 30], [30, 10, 900]).reuse.expectedBytes, 20);
  assert.equal(after([0, 900], [900, 600], [600, 300]).reuse.expectedBytes, 0);
  assert.equal(after([0, 900], [0, 900], ...Array(5).fill([0, 1])).reuse.expectedBytes, 1);
});

test("data that is loaded and deleted again in each interval is not expected again", () => {
  const reuse = new PageReuse(new FakeClock());
  for (let revision = 0; revision < 4; revision++) {
    reuse.observe({ usedBytes: 10, currentBytes: 5 }, revision);
    reuse.observe({ usedBytes: 1_000, currentBytes: 800 }, revision);
    reuse.observe({ usedBytes: 1_200, currentBytes: 5 }, revision);
  }

  assert.equal(reuse.expectedBytes, 0);
});

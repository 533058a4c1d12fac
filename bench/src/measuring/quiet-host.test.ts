import assert from "node:assert/strict";
import { test } from "node:test";
import { onQuietHost } from "./quiet-host.ts";

/**
 * Measures on a host that takes these percentages of the CPU time, one per attempt. Resolves with the attempt that
 * counts.
 */
function countedAttempt(percentages: readonly number[]): Promise<number> {
  let attempts = 0;
  let steal = 0;
  const measure = async () => {
    steal += percentages[attempts]!;
    return attempts++;
  };

  const readStat = () => `cpu  0 0 0 ${100 * attempts - steal} 0 0 0 ${steal} 0 0\ncpu0 1 2 3 4 5 6 7 8 0 0\n`;
  return onQuietHost(measure, { readStat, report: () => {} });
}

test("a run is repeated until the host takes at most 2 % of the CPU time", async () => {
  assert.equal(await countedAttempt([0, 0]), 0);
  assert.equal(await countedAttempt([8, 2, 0]), 1);
});

test("after three disturbed runs, the least disturbed one counts", async () => {
  assert.equal(await countedAttempt([8, 3, 5, 0]), 1);
});

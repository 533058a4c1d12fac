import assert from "node:assert/strict";
import { test } from "node:test";
import { simulateSlowness, slownesses } from "./slowness-simulation.ts";

for (const [index, { name }] of slownesses.entries()) {
  test(`a cluster with ${name} serves in time, and expires only the abandoned lease`, async () => {
    const seed = slownesses.length + index;
    assert.equal(await simulateSlowness(seed), undefined, `npm run suite -- sim --slowness --seed ${seed}`);
  });
}

import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryBackend } from "@etcd-ts/server/testing";
import { simulateSlowness, slownesses } from "./slowness-simulation.ts";

for (const [index, { name }] of slownesses.entries()) {
  test(`a cluster with ${name} serves in time, and expires only the abandoned lease`, async () => {
    const seed = slownesses.length + index;
    assert.equal(await simulateSlowness(seed), undefined, `npm run suite -- sim --slowness --seed ${seed}`);
  });
}

test("the simulation detects a bug that lets the store overtake the WAL", async (t) => {
  t.mock.method(MemoryBackend.prototype, "setCommitBarrier", () => {});
  const seed = slownesses.findIndex(({ name }) => name === "a stalling follower");
  assert.match(String(await simulateSlowness(seed)), /in its store, but not in its WAL/);
});

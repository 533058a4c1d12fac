import assert from "node:assert/strict";
import { test } from "node:test";
import { RecentSyncs } from "./recent-syncs.ts";

test("the median sync latency needs five samples, ignores single stalls, and follows a disk that became slow", () => {
  const syncs = new RecentSyncs();
  for (const tookMs of [2, 900, 2, 10]) syncs.add(tookMs);
  assert.equal(syncs.medianMs, undefined);
  syncs.add(2);
  assert.equal(syncs.medianMs, 2);
  for (let i = 0; i < 1_000; i++) syncs.add(2);
  for (let i = 0; i < 33; i++) syncs.add(50);
  assert.equal(syncs.medianMs, 50);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { QuotaUsage } from "../requests/quota-usage.ts";
import { CompactionGrace } from "./compaction-grace.ts";

function fixture() {
  const world = { nowMs: 0, isCompacting: false };
  const backend = { sizeBytes: 0, sizeInUseBytes: 40, stagedBytes: 0, get: () => undefined, put() {} };
  const usage = new QuotaUsage(backend);
  const clock = { nowMs: () => world.nowMs };
  const grace = new CompactionGrace({ clock, usage, quotaBytes: 100, isCompacting: () => world.isCompacting });
  const countedAt = (bytes: number) => {
    backend.sizeInUseBytes = bytes;
    return usage.bytes;
  };
  return { world, grace, countedAt };
}

test("while a defragmentation delays a compaction, growth of up to the quota's size does not count against the quota", async () => {
  const { world, grace, countedAt } = fixture();
  await grace.during(async () => {
    assert.equal(countedAt(60), 60);
    world.isCompacting = true;
    assert.deepEqual([30, 130, 210].map(countedAt), [30, 40, 110]);
  });
  assert.equal(countedAt(130), 40);
  world.isCompacting = false;
  assert.equal(countedAt(50), 50);
  world.isCompacting = true;
  assert.equal(countedAt(130), 130, "a later compaction gets no grace");
});

test("growth counts against the quota again a minute after the defragmentation, even if compactions never stop", async () => {
  const { world, grace, countedAt } = fixture();
  world.isCompacting = true;
  await grace.during(async () => {});
  world.nowMs = 60_000;
  assert.equal(countedAt(130), 130);
});

test("the minute of grace counts from the end of the defragmentation", async () => {
  const { world, grace, countedAt } = fixture();
  Object.assign(world, { isCompacting: true, nowMs: 100_000 });
  await grace.during(async () => {});

  world.nowMs = 159_999;

  assert.equal(countedAt(130), 40);
});

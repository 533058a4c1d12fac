import assert from "node:assert/strict";
import { test } from "node:test";
import { SyncPolicy } from "./sync-policy.ts";

test("on a fast disk, syncs run on the main thread, except after a large write or several consecutive direct syncs", () => {
  const policy = new SyncPolicy("adaptive");
  for (let nowMs = 0; nowMs < 100; nowMs++) policy.tookDirect(0.05, nowMs);
  assert.equal(policy.choosesDirect(1000, 0), true);
  assert.equal(policy.choosesDirect(10_000_000, 0), false);
  assert.equal(policy.choosesDirect(1000, 4), false);
});

test("fsyncs on a slow disk run in the thread pool", () => {
  const policy = new SyncPolicy("adaptive");
  for (let nowMs = 0; nowMs < 100; nowMs++) policy.tookDirect(1.1, nowMs);
  assert.equal(policy.choosesDirect(1000, 0), false);
});

test("a main-thread sync that stalls moves syncs to the thread pool for ten times the duration of the stall", () => {
  const policy = new SyncPolicy("adaptive");
  policy.tookDirect(20, 0);
  assert.equal(policy.choosesDirect(1000, 0), false);
  policy.tookPool(0.1, 199);
  assert.equal(policy.choosesDirect(1000, 0), false);
  policy.tookPool(0.1, 200);
  assert.equal(policy.choosesDirect(1000, 0), true);
});

test("when syncs return to the main thread after a slow period, the high average latency of that period is disregarded", () => {
  const policy = new SyncPolicy("adaptive");
  for (let nowMs = 0; nowMs < 100; nowMs++) policy.tookDirect(1.5, nowMs);
  policy.tookPool(0.5, 1000);
  policy.tookDirect(0.05, 1001);
  assert.equal(policy.choosesDirect(1000, 0), true);
});

test("after a stall, syncs do not return to the main thread while syncs in the thread pool are slow too", () => {
  const policy = new SyncPolicy("adaptive");
  policy.tookDirect(20, 0);
  policy.tookPool(5, 10_000);
  assert.equal(policy.choosesDirect(1000, 0), false);
});

test("the fixed sync modes 'direct' and 'pool' ignore latency and write size", () => {
  const direct = new SyncPolicy("direct");
  direct.tookDirect(1000, 0);
  assert.equal(direct.choosesDirect(10_000_000, 99), true);
  const pool = new SyncPolicy("pool");
  pool.tookPool(0.001, 0);
  assert.equal(pool.choosesDirect(1, 0), false);
});

test("a write of 512 KiB, a direct sync of 5 ms and a pool sync of 1 ms still count as fast", () => {
  const policy = new SyncPolicy("adaptive");
  policy.tookDirect(5, 0);
  assert.deepEqual([policy.choosesDirect(512 * 1024, 3), policy.choosesDirect(512 * 1024 + 1, 3)], [true, false]);

  policy.tookDirect(6, 0);
  assert.equal(policy.choosesDirect(1, 0), false);
  policy.tookPool(1, 60);
  assert.equal(policy.choosesDirect(1, 0), true);
});

test("on a slow disk without stalls, fsyncs stay in the thread pool for 50 ms", () => {
  const policy = new SyncPolicy("adaptive");
  let directCount = 0;
  for (; policy.choosesDirect(1, 0) && directCount < 99; directCount++) policy.tookDirect(2, 1000);
  assert.equal(directCount, 11);

  const choices = [1049, 1050].map((nowMs) => {
    policy.tookPool(0.1, nowMs);
    return policy.choosesDirect(1, 0);
  });
  assert.deepEqual(choices, [false, true]);
});

test("the average latency is lowered to half the limit only on the return from the thread pool", () => {
  const directCountAfter = (pastMs: number[]) => {
    const policy = new SyncPolicy("adaptive");
    for (const tookMs of pastMs) policy.tookDirect(tookMs, 0);
    policy.tookPool(0.1, 9000);

    let count = 0;
    for (; policy.choosesDirect(1, 0) && count < 99; count++) policy.tookDirect(2, 9000);
    return count;
  };

  assert.deepEqual([[100], [6], [5, 5, 5]].map(directCountAfter), [7, 8, 2]);
});

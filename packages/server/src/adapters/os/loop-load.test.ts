import assert from "node:assert/strict";
import { test } from "node:test";
import { LoopLoad } from "./loop-load.ts";

test("isBusy() is true if the event loop spent most of the last interval working or waiting for a CPU", () => {
  const sums = { nowMs: 0, idleMs: 0, starvedMs: 0 };
  const load = new LoopLoad({ nowMs: () => sums.nowMs, idleMs: () => sums.idleMs, starvedMs: () => sums.starvedMs });
  const isBusyAfter = (passedMs: number, { idleMs = 0, starvedMs = 0 }) => {
    sums.nowMs += passedMs;
    sums.idleMs += idleMs;
    sums.starvedMs += starvedMs;
    return load.isBusy();
  };
  assert.equal(isBusyAfter(100, { idleMs: 60 }), false);
  assert.equal(isBusyAfter(10, { idleMs: 0 }), false, "a moment proves nothing");
  assert.equal(isBusyAfter(90, { idleMs: 40 }), true);
  assert.equal(isBusyAfter(60_000, { idleMs: 59_000 }), false);
  assert.equal(isBusyAfter(100, { idleMs: 70, starvedMs: 30 }), true);
});

test("isBusy() considers only the event loop's working time if the system does not report run-queue wait", () => {
  const isBusy = (idleMs: number) =>
    new LoopLoad({ nowMs: () => 100, idleMs: () => idleMs, starvedMs: () => undefined }).isBusy();
  assert.deepEqual([40, 60].map(isBusy), [true, false]);
});

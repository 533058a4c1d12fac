import assert from "node:assert/strict";
import { test } from "node:test";
import { ReturningWriters } from "./returning-writers.ts";

/** A batch of so many proposals has begun. */
function behindBatchOf(count: number): ReturningWriters {
  const writers = new ReturningWriters();
  writers.arrived(count);
  writers.batchBegan();
  return writers;
}

/** Answers the last batch and begins one of so many; returns whether that one waited in vain. */
function waitsInVain(writers: ReturningWriters, { count, nowMs }: { count: number; nowMs: number }): boolean {
  writers.answered(nowMs);
  writers.arrived(count);
  const { areMissing } = writers;
  if (areMissing) writers.giveUp(nowMs);
  writers.batchBegan();
  return areMissing;
}

test("writers that were answered are expected beside those that wait", () => {
  const writers = behindBatchOf(3);
  writers.arrived(5);
  writers.answered(0);
  writers.arrived(2);
  assert.equal(writers.areMissing, true);
  writers.arrived(1);
  assert.equal(writers.areMissing, false);
});

test("neither very few writers nor many are waited for", () => {
  const waits = [1, 3, 4, 32, 33].map((count) => waitsInVain(behindBatchOf(count), { count: 1, nowMs: 0 }));
  assert.deepEqual(waits, [false, false, true, true, false]);
});

test("writers that come and go cost two waits a second", () => {
  const writers = behindBatchOf(4);
  let vain = 0;
  for (let nowMs = 0; nowMs < 10_000; nowMs++) vain += Number(waitsInVain(writers, { count: 4 + (nowMs % 2), nowMs }));
  assert.equal(vain, 20);
});

test("steady writers are still waited for when one is late now and then", () => {
  const writers = behindBatchOf(8);
  for (let nowMs = 1; nowMs <= 200; nowMs++) {
    const isLate = nowMs % 10 === 0;
    assert.equal(waitsInVain(writers, { count: isLate ? 7 : 8, nowMs }), isLate);
  }
});

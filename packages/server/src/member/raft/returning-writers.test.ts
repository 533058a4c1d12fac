import assert from "node:assert/strict";
import { test } from "node:test";
import { ReturningWriters } from "./returning-writers.ts";

/** Returns a `ReturningWriters` that has started its fourth batch of `count` proposals. */
function behindBatchesOf(count: number): ReturningWriters {
  const writers = new ReturningWriters();
  writers.arrived(count);
  writers.batchBegan();
  for (let i = 0; i < 3; i++) waitsInVain(writers, { count, nowMs: 0 });
  return writers;
}

/** Commits the last batch and starts one of `count` proposals. Returns whether the wait for writers timed out. */
function waitsInVain(writers: ReturningWriters, { count, nowMs }: { count: number; nowMs: number }): boolean {
  writers.batchCommitted(nowMs);
  writers.arrived(count);
  const { areMissing } = writers;
  if (areMissing) writers.giveUp(nowMs);
  writers.batchBegan();
  return areMissing;
}

test("the leader expects as many writers as recent batches had, and counts proposals that were queued before the commit", () => {
  const writers = behindBatchesOf(8);
  writers.arrived(5);
  writers.batchCommitted(0);
  writers.arrived(2);
  assert.equal(writers.areMissing, true);
  writers.arrived(1);
  assert.equal(writers.areMissing, false);
});

test("the leader waits for writers to return only if recent batches had 4 to 32 proposals", () => {
  const waits = [1, 3, 4, 32, 33].map((count) => waitsInVain(behindBatchesOf(count), { count: 1, nowMs: 0 }));
  assert.deepEqual(waits, [false, false, true, true, false]);
});

test("writers that are regularly absent cause only 1 to 4 timed-out waits per second", () => {
  const writers = behindBatchesOf(8);
  let vain = 0;
  for (let nowMs = 0; nowMs < 10_000; nowMs++) {
    if (waitsInVain(writers, { count: nowMs % 5 === 0 ? 4 : 8, nowMs })) vain++;
  }
  assert.ok(vain >= 10 && vain <= 40, `${vain} waits`);
});

test("the leader keeps waiting for returning writers if some of them are late in only one batch of ten", () => {
  const writers = behindBatchesOf(8);
  for (let nowMs = 1; nowMs <= 200; nowMs++) {
    const isLate = nowMs % 10 === 0;
    assert.equal(waitsInVain(writers, { count: isLate ? 6 : 8, nowMs }), isLate);
  }
});

test("the leader soon stops waiting for a sixth writer that, unless it is waited for, joins only every third batch", () => {
  const writers = behindBatchesOf(6);
  let waits = 0;
  for (let nowMs = 0; nowMs < 100; nowMs++) {
    writers.batchCommitted(nowMs);
    writers.arrived(5);
    if (writers.areMissing) waits++;
    if (writers.areMissing || nowMs % 3 === 0) writers.arrived(1);
    writers.batchBegan();
  }
  assert.ok(waits < 8, `${waits} waits`);
});

/** Commits a batch, and returns the number of proposals for which the leader then waits. */
function expectedAt(writers: ReturningWriters, nowMs: number): number {
  writers.batchCommitted(nowMs);
  let expected = 0;
  for (; writers.areMissing; expected++) writers.arrived(1);
  writers.arrived(8 - expected);
  writers.batchBegan();
  return expected;
}

/** Lets waits time out until the leader stops waiting, and returns their number. The late writers join their batch. */
function timeOutsUntilPause(writers: ReturningWriters, nowMs: number): number {
  for (let count = 0; count < 100; count++) {
    writers.batchCommitted(nowMs);
    const { areMissing } = writers;
    writers.giveUp(nowMs);
    writers.arrived(8);
    writers.batchBegan();
    if (!areMissing) return count;
  }
  return Infinity;
}

test("after every eighth commit, the leader tries to do with one writer fewer", () => {
  const writers = behindBatchesOf(8);
  const expected = Array.from({ length: 13 }, () => expectedAt(writers, 0));
  assert.deepEqual(expected, [8, 8, 8, 8, 7, 8, 8, 8, 8, 8, 8, 8, 7]);
});

test("eight successful waits pay for one more timeout, up to nine, and then the leader stops waiting for a second", () => {
  for (const [successes, timeOuts] of [
    [7, 2],
    [8, 3],
    [200, 9],
  ] as const) {
    const writers = behindBatchesOf(8);
    for (let i = 0; i < successes; i++) expectedAt(writers, 0);

    assert.equal(timeOutsUntilPause(writers, 5000), timeOuts);
    assert.deepEqual([expectedAt(writers, 5999), expectedAt(writers, 6000) > 0], [0, true]);
  }
});

test("a change of leader costs no credit unless writers are missing", () => {
  const writers = behindBatchesOf(8);
  writers.giveUp(0);
  assert.equal(timeOutsUntilPause(writers, 0), 2);
});

// Tests how a follower's Progress moves between the probe, replicate and snapshot states.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Progress, ProgressState } from "./index.ts";

function progressAt(match: number, next: number): Progress {
  const start = { id: 2n, next, isLearner: false, recentActive: true, maxInflightMsgs: 2, maxInflightBytes: 100 };
  const progress = new Progress(start);
  progress.match = match;
  return progress;
}

test("in the probe state, Progress pauses after one append with entries, but not after an empty append", () => {
  const progress = progressAt(3, 5);
  progress.sentEntries(0, 0);
  assert.equal(progress.paused, false);
  progress.sentEntries(1, 10);
  assert.equal(progress.paused, true);
  assert.equal(progress.next, 5);
});

test("in the replicate state, Progress pauses when the in-flight window is full, and resumes after an acknowledgement", () => {
  const progress = progressAt(3, 4);
  progress.becomeReplicate();
  progress.sentEntries(2, 10);
  progress.sentEntries(1, 10);
  assert.equal(progress.next, 7);
  assert.equal(progress.paused, true);
  assert.equal(progress.maybeUpdate(5), true);
  assert.equal(progress.paused, false);
});

test("an acknowledgement of an index that already matches does not change the next index", () => {
  const progress = progressAt(3, 5);
  assert.equal(progress.maybeUpdate(3), false);
  assert.equal(progress.next, 5);
});

test("in the probe state, a rejection lowers the next index to just after the hint, but keeps it above the match index", () => {
  const progress = progressAt(3, 10);
  assert.equal(progress.maybeDecrease(9, 6), true);
  assert.equal(progress.next, 7);
  assert.equal(progress.maybeDecrease(6, 0), true);
  assert.equal(progress.next, 4);
});

test("maybeDecrease() ignores a stale rejection, in both the probe and the replicate state", () => {
  const probing = progressAt(3, 10);
  assert.equal(probing.maybeDecrease(5, 4), false);
  const replicating = progressAt(5, 6);
  replicating.becomeReplicate();
  assert.equal(replicating.maybeDecrease(5, 4), false);
});

test("after a snapshot is sent, Progress probes the follower from the index that follows the snapshot", () => {
  const progress = progressAt(3, 5);
  progress.becomeSnapshot(8);
  assert.equal(progress.paused, true);
  assert.equal(progress.next, 9);
  progress.becomeProbe();
  assert.equal(progress.state, ProgressState.probe);
  assert.equal(progress.next, 9);
});

test("canBumpCommit() is true only if sending the commit index can advance the follower's commit index", () => {
  const progress = progressAt(5, 6);
  assert.equal(progress.canBumpCommit(5), true);
  progress.sentCommit = 5;
  assert.equal(progress.canBumpCommit(9), false);
});

test("after a loss or a rejection, the commit index counts as sent only up to the match index", () => {
  for (const lose of [(of: Progress) => of.becomeProbe(), (of: Progress) => of.maybeDecrease(7, 5)]) {
    const progress = progressAt(5, 6);
    progress.becomeReplicate();
    progress.sentEntries(4, 10);
    progress.sentCommit = 8;
    assert.deepEqual([progress.canBumpCommit(8), progress.canBumpCommit(9)], [false, true]);

    lose(progress);
    assert.deepEqual([progress.next, progress.sentCommit], [6, 5]);
  }
});

test("an append during a snapshot is fatal", () => {
  const progress = progressAt(3, 5);
  progress.becomeSnapshot(8);
  assert.throws(() => progress.sentEntries(1, 1), /append sent to 2 in state snapshot/);
});

test("an append leaves the window with the acknowledgement of its last entry", () => {
  const progress = progressAt(3, 4);
  progress.becomeReplicate();
  progress.sentEntries(2, 10);

  const counts = [4, 5].map((index) => {
    progress.inflights.freeUpTo(index);
    return progress.inflights.count;
  });
  assert.deepEqual(counts, [1, 0]);
});

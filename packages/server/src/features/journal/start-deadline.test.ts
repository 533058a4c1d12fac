import assert from "node:assert/strict";
import { test } from "node:test";
import { StartDeadline } from "./start-deadline.ts";

/** Returns the second at which a start that must replay 100 entries fails; undefined if it lasts for a minute. */
function failsAt(appliedAt: (second: number) => number, isFailing: (second: number) => boolean): number | undefined {
  const deadline = new StartDeadline({ timeoutMs: 7_000, replayIndex: 100 });
  let failedMs: number | undefined;
  for (let second = 0; second <= 60; second++) {
    const nowMs = 1_000 * second;
    if (isFailing(second)) failedMs = nowMs;
    if (deadline.hasPassed({ nowMs, appliedIndex: appliedAt(second), failedMs })) return second;
  }
  return undefined;
}

const always = () => true;
const stuck = () => 0;

test("a start fails seven seconds after the database has begun to fail", () => {
  assert.equal(failsAt(stuck, always), 7);
});

test("one timeout does not fail a start, however late it comes", () => {
  const once = (second: number) => second === 20;
  assert.equal(failsAt(stuck, once), undefined);
});

test("failures do not end a slow replay", () => {
  const slowly = (second: number) => second;
  assert.equal(failsAt(slowly, always), undefined);
});

test("the writes of other servers do not keep a failing start alive", () => {
  const beyondReplay = (second: number) => 100 + second;
  assert.equal(failsAt(beyondReplay, always), 7);
});

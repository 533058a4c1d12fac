// Tests the log lines of automatic compaction, and the lease clock that a leader keeps running.
import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock, RecordedLog } from "../../ports/testing/index.ts";
import { BareHost } from "../testing/index.ts";
import { type AutoCompactionPolicy, AutoCompactor } from "./auto-compactor.ts";

/** Runs the first compaction of a store at revision 50, which takes 250 ms, and returns its log lines. */
function firstCompaction(policy: AutoCompactionPolicy, error?: Error) {
  const clock = new FakeClock();
  const log = new RecordedLog();
  const compact = (_revision: number, done: (error: Error | undefined) => void) => {
    compactor.stop();
    clock.setTimer(250, () => done(error));
  };
  const compactor = new AutoCompactor({ clock, log, currentRevision: () => 50, isLeader: () => true, compact }, policy);
  compactor.start();
  clock.advance(3_600_000);

  assert.equal(clock.pendingTimers, 0);
  return log.take();
}

test("a periodic compaction is logged with its revision, period and duration", () => {
  const fields = { revision: 50, "compact-period": "10s" };
  assert.deepEqual(firstCompaction({ mode: "periodic", retentionMs: 10_000 }), [
    ["info: starting auto periodic compaction", fields],
    ["info: completed auto periodic compaction", { ...fields, took: "250ms" }],
  ]);
});

test("a failed compaction is logged with its error and the time until the next attempt", () => {
  const fields = { revision: 40, "revision-compaction-retention": 10 };
  assert.deepEqual(firstCompaction({ mode: "revision", retentionRevisions: 10 }, new Error("timeout")), [
    ["info: starting auto revision compaction", fields],
    ["warn: failed auto revision compaction", { ...fields, "retry-interval": "5m0s", error: "timeout" }],
  ]);
});

test("a leader's lease clock follows real time, but leaves out a pause of the process", async (t) => {
  const host = new BareHost();
  const { clock } = (await host.start()).lessor;
  const startMs = clock.nowMs();
  await host.pass(1000);
  assert.equal(clock.nowMs() - startMs, 1000);

  const afterPauseMs = host.clock.nowMs() + 60_000;
  t.mock.method(host.clock, "nowMs", () => afterPauseMs);
  assert.ok(clock.nowMs() - startMs <= 1200);
});

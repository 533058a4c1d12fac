import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock, RecordedMetrics } from "../../ports/testing/index.ts";
import { CommitScheduler, commitSchedule } from "./commit-scheduler.ts";

function fixture() {
  const clock = new FakeClock();
  const commits: { resolve: () => void; reject: (error: Error) => void }[] = [];
  const backend = {
    stagedBytes: 0,
    commit: () => new Promise<void>((resolve, reject) => void commits.push({ resolve, reject })),
  };
  const seen: string[] = [];
  const durationSeconds = new RecordedMetrics().histogram({ name: "seconds", help: "" });
  const onFatal = (error: Error) => void seen.push(error.message);
  const onCommitted = () => void seen.push("committed");
  const commitScheduler = new CommitScheduler(
    { backend, clock, durationSeconds, onCommitted, onFatal },
    { intervalMs: 100, worthwhileBytes: 100, delayMaxMs: 300, stagedBytesMax: 1000 },
  );
  return { clock, backend, commits, commitScheduler, seen };
}

const settled = () => new Promise<void>((resolve) => setImmediate(resolve));

test("once worthwhileBytes are staged, a single backend commit starts after intervalMs, however many writes follow", () => {
  const { clock, backend, commits, commitScheduler } = fixture();
  backend.stagedBytes = 100;
  commitScheduler.staged();
  clock.advance(60);
  commitScheduler.staged();
  assert.equal(commits.length, 0);
  clock.advance(40);
  assert.equal(commits.length, 1);
});

test("a write smaller than worthwhileBytes is committed after delayMaxMs", () => {
  const { clock, backend, commits, commitScheduler } = fixture();
  backend.stagedBytes = 99;
  commitScheduler.staged();
  clock.advance(299);
  assert.equal(commits.length, 0);
  clock.advance(1);
  assert.equal(commits.length, 1);
});

test("the commit starts before delayMaxMs if further writes bring the staged bytes up to worthwhileBytes", () => {
  const { clock, backend, commits, commitScheduler } = fixture();
  backend.stagedBytes = 10;
  commitScheduler.staged();
  clock.advance(100);
  backend.stagedBytes = 150;
  commitScheduler.staged();
  assert.equal(commits.length, 0);
  clock.advance(100);
  assert.equal(commits.length, 1);
});

test("a commit starts at once when stagedBytesMax is reached, and the scheduler is overloaded at twice that size", () => {
  const { backend, commits, commitScheduler } = fixture();
  backend.stagedBytes = 1000;
  assert.equal(commitScheduler.overloaded, false);
  commitScheduler.staged();
  assert.equal(commits.length, 1);
  backend.stagedBytes = 2000;
  assert.equal(commitScheduler.overloaded, true);
});

test("commit() waits for the commit in progress, and then commits what was staged since", async () => {
  const { backend, commits, commitScheduler, seen } = fixture();
  backend.stagedBytes = 1;
  const first = commitScheduler.commit();
  let isDone = false;
  const second = commitScheduler.commit().then(() => {
    isDone = true;
  });
  commits[0]!.resolve();
  await first;
  await settled();
  assert.equal(commits.length, 2);
  assert.equal(isDone, false);
  backend.stagedBytes = 0;
  commits[1]!.resolve();
  await second;
  assert.deepEqual(seen, ["committed", "committed"]);
});

test("a failed commit is fatal, and rejects its caller's promise", async () => {
  const { commits, commitScheduler, seen } = fixture();
  const commit = commitScheduler.commit();
  commits[0]!.reject(new Error("disk failed"));
  await assert.rejects(commit, /disk failed/);
  assert.deepEqual(seen, ["disk failed"]);
});

test("no commit is scheduled after stop()", () => {
  const { clock, backend, commits, commitScheduler } = fixture();
  backend.stagedBytes = 10;
  commitScheduler.staged();
  clock.advance(100);
  commitScheduler.stop();
  clock.advance(1000);
  commitScheduler.staged();
  clock.advance(1000);
  assert.equal(commits.length, 0);
});

test("staged writes schedule no commit while one is running, or after a stop", () => {
  const running = fixture();
  void running.commitScheduler.commit();
  const stopped = fixture();
  stopped.commitScheduler.stop();

  for (const { clock, commitScheduler } of [running, stopped]) {
    commitScheduler.staged();
    assert.equal(clock.pendingTimers, 0);
  }
});

test("further small writes do not postpone a commit", () => {
  const { clock, backend, commitScheduler } = fixture();
  backend.stagedBytes = 10;
  commitScheduler.staged();
  clock.advance(250);
  commitScheduler.staged();

  assert.deepEqual([clock.nextTimerMs(), clock.pendingTimers], [300, 1]);
});

test("commit() replaces the scheduled commit, and callers that wait for a commit share the next one", async () => {
  const { clock, commits, commitScheduler } = fixture();
  commitScheduler.staged();
  for (let i = 0; i < 3; i++) void commitScheduler.commit();
  commits[0]!.resolve();
  await settled();

  assert.deepEqual([commits.length, clock.pendingTimers], [2, 0]);
});

test("by default, a commit is due after a second, after 100 ms from 1 MiB on, and at once from 32 MiB on", () => {
  const expected = { delayMaxMs: 1000, intervalMs: 100, worthwhileBytes: 2 ** 20, stagedBytesMax: 32 * 2 ** 20 };
  assert.deepEqual(commitSchedule, expected);
});

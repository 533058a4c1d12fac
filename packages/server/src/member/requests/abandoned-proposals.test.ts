/** Tests that the proposer drops the writes whose clients have given up, also after a pause of the process. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "../../ports/testing/index.ts";
import { Lifetime } from "../lifetime.ts";
import { type IsAwaited, Proposer } from "./proposer.ts";

function fixture() {
  const clock = new FakeClock();
  const submitted: number[] = [];
  const proposer = new Proposer(
    {
      clock,
      lifetime: new Lifetime(),
      replicatedLog: {
        applyLag: 0,
        withNextBatch: (run) => clock.endOfTurn(run),
        propose: (entries) => {
          submitted.push(...entries.map((entry) => entry[0]!));
          return "accepted";
        },
      },
      responseTimes: { observe() {} },
      leader: { id: 1n },
      commitScheduler: { overloaded: false },
      services: { writePause: undefined },
      repeats: { inc() {} },
    },
    { timeoutMs: 7_000, countMax: 10, entryBytesMax: 10, tickMs: 100 },
  );
  proposer.tick();

  const failed: number[] = [];
  const add = (id: number, isAwaited?: IsAwaited) =>
    proposer.add({ id: BigInt(id), data: Uint8Array.of(id), isAwaited }, () => void failed.push(id));
  const run = (ms: number) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      clock.advance(100);
      proposer.tick();
    }
  };
  return { clock, submitted, failed, add, run, pause: (ms: number) => clock.advance(ms) };
}

const halfClosed: IsAwaited = (isLate) => !isLate;

test("a write that is cancelled in the turn of its arrival is not submitted, but one from a half-closed client is", () => {
  const { clock, submitted, failed, add } = fixture();
  add(1, () => false);
  add(2, halfClosed);
  clock.runTurn();
  assert.deepEqual({ submitted, failed }, { submitted: [2], failed: [1] });
});

test("after a pause, each write waits for a cancellation that is read in a later turn, and the others stay in order", () => {
  const { clock, submitted, failed, add, pause } = fixture();
  const cancelled = new Set<number>();
  const addCancellable = (id: number) => add(id, () => !cancelled.has(id));
  pause(3_000);

  addCancellable(1);
  addCancellable(2);
  clock.advance(9);
  cancelled.add(1);
  addCancellable(3);
  add(4, halfClosed);
  add(5);
  clock.runTurn();
  assert.equal(clock.pendingTimers, 1);
  clock.advance(2);
  assert.deepEqual(submitted, [2]);

  cancelled.add(3);
  clock.advance(10);
  assert.deepEqual({ submitted, failed }, { submitted: [2, 5], failed: [1, 3, 4] });
});

test("writes are held for half as long as the pause lasted, and for at most two seconds", () => {
  for (const { pauseMs, heldMs } of [
    { pauseMs: 1_100, heldMs: 500 },
    { pauseMs: 60_000, heldMs: 2_000 },
  ]) {
    const { clock, submitted, add, run, pause } = fixture();
    pause(pauseMs - 100);
    run(heldMs);
    add(1);
    clock.runTurn();
    assert.deepEqual(submitted, []);

    run(100);
    add(2, halfClosed);
    clock.runTurn();
    assert.deepEqual(submitted, [1, 2]);
  }
});

test("writes are held up to five times as long while abandoned ones keep arriving", () => {
  const { submitted, add, run, pause } = fixture();
  pause(1_100);
  for (let id = 0; id < 14; id++) {
    add(id, halfClosed);
    run(200);
  }
  assert.deepEqual(submitted, [13]);
});

test("a short delay of the event loop holds no write", () => {
  const { clock, submitted, add, pause } = fixture();
  pause(300);
  add(1, halfClosed);
  clock.runTurn();
  assert.deepEqual(submitted, [1]);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { FairScheduler } from "./fair-scheduler.ts";

/** Returns a scheduler with a fake clock, which advances only when simulated work runs or a timer fires. */
function fixture() {
  const world = { nowMs: 0, sliceMs: 0.5, writes: 0, isWriting: false, isInFlight: (): boolean => false };
  const turns: (() => void)[] = [];
  const timers: { dueMs: number; run: () => void }[] = [];
  const clock = {
    nowMs: () => world.nowMs,
    endOfTurn: (run: () => void) => void turns.push(run),
    setTimer: (delayMs: number, run: () => void) => {
      timers.push({ dueMs: world.nowMs + delayMs, run });
      return { cancel() {} };
    },
  };
  const scheduler = new FairScheduler({
    clock,
    writeCount: () => (world.isWriting ? ++world.writes : world.writes),
    isWriteInFlight: () => world.isInFlight(),
  });
  const turn = () => {
    const timer = turns.length === 0 ? timers.shift() : undefined;
    world.nowMs = Math.max(world.nowMs, timer?.dueMs ?? 0);
    timer?.run();
    for (const run of turns.splice(0)) run();
  };
  const workedMs = new Map<string, number>();
  const work = (connection: string) => {
    world.nowMs += world.sliceMs;
    workedMs.set(connection, (workedMs.get(connection) ?? 0) + world.sliceMs);
  };
  const scan = (connection: string) =>
    scheduler.queueSlice(connection, () => {
      work(connection);
      scan(connection);
    });
  const runFor = (ms: number) => {
    workedMs.clear();
    for (const endMs = world.nowMs + ms; world.nowMs < endMs; ) turn();
  };
  return { world, scheduler, turn, work, scan, runFor, workedMs };
}

test("a burst of short reads is limited to 1 ms per event loop turn, and another connection does not wait behind it", () => {
  const { world, scheduler, turn, work, workedMs } = fixture();
  for (let i = 0; i < 1000; i++) scheduler.runShort("noisy", () => work("noisy"));
  scheduler.runShort("quiet", () => work("quiet"));
  assert.equal(world.nowMs, 1);
  turn();
  assert.deepEqual([world.nowMs, workedMs.get("quiet")], [2, 0.5]);
  while (scheduler.queuedCount > 0) turn();
  assert.equal(workedMs.get("noisy"), 500);
});

test("a connection with a hundred scans gets no more time than one with a single scan", () => {
  const { scan, runFor, workedMs } = fixture();
  for (let i = 0; i < 100; i++) scan("many");
  scan("one");
  runFor(1000);
  assert.ok(Math.abs(workedMs.get("many")! - workedMs.get("one")!) <= 2, String([...workedMs]));
});

test("a new connection gets half of the scan time when it competes with fifty connections that have long been scanning", () => {
  const { scan, runFor, workedMs } = fixture();
  for (let i = 0; i < 50; i++) scan(`noisy${i}`);
  runFor(5000);
  scan("quiet");
  runFor(20);
  assert.equal(workedMs.get("quiet"), 10);
});

test("sustained scans get a quarter of the time while writes arrive, and all of it otherwise", () => {
  const { world, scan, runFor, workedMs } = fixture();
  scan("noisy");
  world.isWriting = true;
  runFor(80);
  assert.equal(workedMs.get("noisy"), 80, "the burst is not throttled");
  runFor(1000);
  runFor(1000);
  assert.ok(Math.abs(workedMs.get("noisy")! - 250) < 5, String([...workedMs]));
  world.isWriting = false;
  runFor(100);
  runFor(1000);
  assert.equal(workedMs.get("noisy"), 1000);
});

test("a scan with 8 ms slices also gets only a quarter of the time while writes arrive", () => {
  const { world, scan, runFor, workedMs } = fixture();
  Object.assign(world, { isWriting: true, sliceMs: 8 });
  scan("noisy");
  runFor(1000);
  runFor(1000);
  assert.ok(Math.abs(workedMs.get("noisy")! - 250) < 20, String([...workedMs]));
});

test("the work that a scan passes to I/O threads counts toward its time share, and counts less the more cores there are", () => {
  // Each slice takes 0.5 ms on the main thread, and 1.5 ms on an I/O thread.
  for (const [cores, expectedMs] of [
    [2, 62],
    [6, 125],
    [1000, 250],
  ] as const) {
    const { world, scheduler, work, runFor, workedMs } = fixture();
    const scan = () =>
      scheduler.queueSlice("noisy", () => {
        work("noisy");
        scheduler.handedOver(2 ** 20);
        scan();
      });
    scheduler.countThreads(cores);
    scan();
    world.isWriting = true;
    runFor(1000);
    runFor(1000);
    assert.ok(Math.abs(workedMs.get("noisy")! - expectedMs) < 5, `${cores} cores: ${[...workedMs]}`);
  }
});

test("throttled scans run between writes, and still get a quarter of the time if a write is always in flight", () => {
  const { world, scheduler, runFor, workedMs, work } = fixture();
  let collisions = 0;
  const scan = () =>
    scheduler.queueSlice("noisy", () => {
      if (world.isInFlight()) collisions++;
      work("noisy");
      scan();
    });
  scan();
  world.isWriting = true;
  world.isInFlight = () => world.nowMs % 7 < 4;
  runFor(1000);
  collisions = 0;
  runFor(1000);
  assert.equal(collisions, 0);
  assert.ok(Math.abs(workedMs.get("noisy")! - 250) < 5, String([...workedMs]));
  world.isInFlight = () => true;
  runFor(1000);
  assert.ok(Math.abs(workedMs.get("noisy")! - 250) < 6, String([...workedMs]));
});

test("reads are rejected on a connection whose queue is full, but not on other connections", () => {
  const { scheduler, work } = fixture();
  assert.throws(() => {
    for (let i = 0; i < 20_000; i++) scheduler.runShort("noisy", () => work("noisy"));
  }, /too many requests/);
  scheduler.runShort("quiet", () => {});
});

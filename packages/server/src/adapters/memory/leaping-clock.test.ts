import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "../../ports/testing/index.ts";
import { LeapingClock } from "./leaping-clock.ts";

test("a clock leap runs exactly the timers that it skips over, earliest first", () => {
  const real = new FakeClock();
  const clock = new LeapingClock(real);
  const ran: string[] = [];
  for (const delayMs of [3_000, 1_000, 5_000]) clock.setTimer(delayMs, () => ran.push(`${delayMs}`));
  clock.setTimer(2_000, () => ran.push("cancelled")).cancel();
  clock.leap(3_500);
  real.advance(0);
  assert.deepEqual(ran, ["1000", "3000"]);
  assert.equal(clock.nowMs(), 3_500);
  real.advance(1_499);
  assert.equal(ran.length, 2);
  real.advance(1);
  assert.deepEqual(ran, ["1000", "3000", "5000"]);
});

test("a leap advances the wall clock too", () => {
  const real = new FakeClock();
  const clock = new LeapingClock(real);
  clock.leap(3_600_000);
  assert.equal(clock.wallMs() - real.wallMs(), 3_600_000);
});

test("LeapingClock.end() cancels all pending timers", () => {
  const real = new FakeClock();
  const clock = new LeapingClock(real);
  clock.setTimer(1_000, () => assert.fail("it ran"));
  clock.end();
  assert.equal(real.pendingTimers, 0);
});

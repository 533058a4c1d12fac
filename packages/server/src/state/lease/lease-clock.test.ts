import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseClock, leaseTickMs } from "./lease-clock.ts";

function fixture() {
  let realMs = 0;
  const clock = new LeaseClock({ nowMs: () => realMs });
  clock.tick();
  const pause = (ms: number) => {
    realMs += ms;
  };
  const run = (ms: number) => {
    for (let left = ms; left > 0; left -= leaseTickMs) {
      pause(leaseTickMs);
      clock.tick();
    }
  };
  return { clock, pause, run };
}

test("a pause of the process does not count, also when a renewal is handled before the next tick", () => {
  const { clock, pause, run } = fixture();
  run(1000);
  pause(60_000);
  assert.equal(clock.nowMs(), 1200);
  clock.tick();
  run(1000);
  assert.equal(clock.nowMs(), 2200);
});

test("the time in which a renewal waits for the disk or the quorum does not count", async () => {
  const { clock, run } = fixture();
  let end = () => {};
  const waited = clock.during(
    new Promise<void>((resolve) => {
      end = resolve;
    }),
  );
  run(5000);
  end();
  await waited;
  run(1000);
  assert.equal(clock.nowMs(), 1200);
});

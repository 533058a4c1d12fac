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

test("the lease clock advances only 200 ms during a process pause of a minute, even if it is read before the next tick", () => {
  const { clock, pause, run } = fixture();
  run(1000);
  pause(60_000);
  assert.equal(clock.nowMs(), 1200);
  clock.tick();
  run(1000);
  assert.equal(clock.nowMs(), 2200);
});

test("the lease clock advances only 200 ms while a renewal waits 5 s for the disk or the quorum", async () => {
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

test("the lease clock stays stopped while one of two overlapping operations is still pending", async () => {
  const { clock, run } = fixture();
  void clock.during(new Promise(() => {}));
  await clock.during(Promise.resolve());
  run(5000);
  assert.equal(clock.nowMs(), 200);
});

test("a leap of the member's clock counts in full, and hides no pause", () => {
  const source = { realMs: 0, leaptMs: 5000, nowMs: () => source.realMs + source.leaptMs };
  const clock = new LeaseClock(source);
  clock.tick();

  source.leaptMs += 60_000;
  assert.equal(clock.nowMs(), 65_000);
  source.realMs += 1000;
  assert.equal(clock.nowMs(), 65_200);
});

test("while renewals overlap, each one that completes lets the lease clock run for another 200 ms", async () => {
  const { clock, run } = fixture();
  run(1000);
  void clock.during(new Promise(() => {}));
  run(5000);
  const later = clock.during(Promise.reject(new Error("timeout")));
  run(5000);
  assert.equal(clock.nowMs(), 1200);

  await assert.rejects(later, /timeout/);
  run(5000);
  assert.equal(clock.nowMs(), 1400);
});

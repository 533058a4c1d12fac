import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "../../ports/testing/index.ts";
import { PollSchedule } from "./poll-schedule.ts";

const entry = { batchCount: 1, hasEntries: true };
const message = { batchCount: 1, hasEntries: false };
const burst = { batchCount: 100, hasEntries: true };

function scheduleOf(serverCount: number, { hasHints = true, awaitsResponse = false } = {}) {
  const clock = new FakeClock();
  const others = new Map(Array.from({ length: serverCount - 1 }, (_, id) => [BigInt(id), {}]));
  const polledMs: number[] = [];
  const schedule: PollSchedule = new PollSchedule({
    clock,
    tickMs: 100,
    hasHints: () => hasHints,
    awaitsResponse: () => awaitsResponse,
    others: () => others,
    poll: () => {
      polledMs.push(clock.nowMs());
      schedule.onRead();
    },
  });

  const pollsDuring = (ms: number, onEveryMs = () => {}) => {
    const before = polledMs.length;
    for (let passed = 0; passed < ms; passed++) {
      onEveryMs();
      clock.advance(1);
    }
    return polledMs.length - before;
  };
  return { schedule, pollsDuring, polledMs };
}

test("the only server on a journal neither polls for changes nor sends change hints", () => {
  const { schedule, pollsDuring } = scheduleOf(1, { hasHints: false });
  assert.equal(schedule.hintFor("changes"), undefined);
  schedule.onChanged(burst);
  assert.equal(pollsDuring(500), 0);
});

test("with four busy servers, each sends hints, and polls only if it cannot receive hints", () => {
  for (const hasHints of [true, false]) {
    const { schedule, pollsDuring } = scheduleOf(4, { hasHints });
    schedule.onChanged(burst);
    assert.equal(schedule.hintFor("changes"), "change");
    assert.equal(
      pollsDuring(500, () => schedule.onChanged(entry)),
      hasHints ? 0 : 100,
    );
  }
});

test("10, 50 or 100 busy servers poll the journal 2,000 times per second in total", () => {
  for (const count of [10, 50, 100]) {
    const { schedule, pollsDuring } = scheduleOf(count);
    schedule.onChanged(burst);
    assert.equal(count * pollsDuring(1000, () => schedule.onChanged(entry)), 2000);
  }
});

test("with five servers, a burst switches from hints to polling, and hints resume before the polling ends", () => {
  const { schedule, pollsDuring, polledMs } = scheduleOf(5);
  schedule.onChanged(burst);
  assert.equal(schedule.hintFor("changes"), undefined);

  pollsDuring(700);
  assert.equal(schedule.hintFor("changes"), "change");
  assert.ok(pollsDuring(800) >= 6);
  assert.equal(pollsDuring(500), 0);

  const gapsMs = polledMs.slice(1).map((ms, at) => ms - polledMs[at]!);
  assert.ok(Math.max(...gapsMs) <= 101 && polledMs.length < 30, String(gapsMs));
});

test("ten servers that each renew a lease every three seconds send hints, and add no polls", () => {
  for (const hasHints of [true, false]) {
    const { schedule, pollsDuring } = scheduleOf(10, { hasHints });
    for (let renewal = 0; renewal < 100; renewal++) {
      schedule.onChanged(message);
      schedule.onChanged(message);
      assert.deepEqual([schedule.hintFor("changes"), pollsDuring(300)], ["change", 0]);
    }
  }
});

test("a server that can miss hints polls after an entry, less and less often, and at once after the next", () => {
  const { schedule, pollsDuring } = scheduleOf(5, { hasHints: false });
  assert.equal(schedule.canMissHints, true);

  schedule.onChanged(entry);
  assert.deepEqual([pollsDuring(10), pollsDuring(140)], [2, 6]);
  schedule.onChanged(entry);
  assert.deepEqual([pollsDuring(5), pollsDuring(495), pollsDuring(1000)], [1, 9, 0]);
});

test("a response sends a hint only among few servers", () => {
  assert.equal(scheduleOf(4).schedule.hintFor("responses"), "change");
  assert.equal(scheduleOf(5).schedule.hintFor("responses"), undefined);
});

test("the hint of a request says so only among many servers", () => {
  assert.equal(scheduleOf(4).schedule.hintFor("requests"), "change");
  assert.equal(scheduleOf(5).schedule.hintFor("requests"), "request");
});

test("the leader reads a request at once, and other servers read all requests of a tick at its end", () => {
  const { schedule, pollsDuring, polledMs } = scheduleOf(10);
  schedule.onHint("request", true);
  schedule.onHint("change", false);
  assert.equal(polledMs.length, 2);

  schedule.onHint("request", false);
  assert.equal(pollsDuring(60), 0);
  schedule.onHint("request", false);
  assert.deepEqual([pollsDuring(39), pollsDuring(1), pollsDuring(1000)], [0, 1, 0]);
});

test("a server polls for its response at once and then ever more rarely, however many servers it knows", () => {
  for (const count of [2, 10]) {
    const { schedule, pollsDuring } = scheduleOf(count, { awaitsResponse: true });
    schedule.onChanged(message);
    assert.equal(pollsDuring(5), 1);
    assert.ok(pollsDuring(1000) < 20);
  }
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "../../ports/testing/index.ts";
import { PollSchedule } from "./poll-schedule.ts";

function scheduleOf(serverCount: number, { hasHints = true } = {}) {
  const clock = new FakeClock();
  let polls = 0;
  const schedule: PollSchedule = new PollSchedule({
    clock,
    hasHints: () => hasHints,
    serverCount: () => serverCount,
    poll: () => {
      polls++;
      schedule.onRead();
    },
  });
  const pollsDuring = (ms: number) => {
    polls = 0;
    for (let passed = 0; passed < ms; passed++) clock.advance(1);
    return polls;
  };
  return { schedule, pollsDuring };
}

test("the only server on a journal neither polls for changes nor sends change hints", () => {
  const { schedule, pollsDuring } = scheduleOf(1, { hasHints: false });
  assert.equal(schedule.sendsHint, false);
  schedule.onChanged();
  assert.equal(pollsDuring(500), 0);
});

test("with four servers, each sends hints even right after a change, and polls only if it cannot receive hints", () => {
  for (const hasHints of [true, false]) {
    const { schedule, pollsDuring } = scheduleOf(4, { hasHints });
    schedule.onChanged();
    assert.equal(schedule.sendsHint, true);
    assert.equal(pollsDuring(500), hasHints ? 0 : 100);
  }
});

test("10, 50 or 100 servers poll the journal 2,000 times per second in total", () => {
  for (const count of [10, 50, 100]) {
    const { schedule, pollsDuring } = scheduleOf(count);
    schedule.onChanged();
    assert.equal(count * pollsDuring(1000), 2000);
  }
});

test("with five servers, a change switches from hints to polling, and hints resume before the polling ends", () => {
  const { schedule, pollsDuring } = scheduleOf(5);
  assert.equal(schedule.sendsHint, true);
  schedule.onChanged();
  assert.equal(schedule.sendsHint, false);
  pollsDuring(600);
  assert.equal(schedule.sendsHint, true);
  assert.ok(pollsDuring(500) > 0);
  assert.equal(pollsDuring(500), 0);
});

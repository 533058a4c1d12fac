import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../ports/index.ts";
import { RecordedLog } from "../../ports/testing/index.ts";
import { ApplyMonitor } from "./apply-monitor.ts";

test("a member is stalled only while it has committed entries and applies none", () => {
  const monitor = new ApplyMonitor(silentLogger, 3);
  let reports = 0;
  monitor.onStalled(() => reports++);
  for (let tick = 0; tick < 10; tick++) monitor.tick(5, 0);
  for (let index = 6; index <= 20; index++) monitor.tick(index, 1000);
  assert.deepEqual([monitor.isStalled, reports], [false, 0]);
  for (let tick = 0; tick < 10; tick++) monitor.tick(20, 1);
  assert.deepEqual([monitor.isStalled, reports], [true, 1]);
  monitor.tick(21, 1);
  assert.equal(monitor.isStalled, false);
});

test("a stall begins with the last allowed tick, and its beginning and its end are logged once each", () => {
  const log = new RecordedLog();
  const monitor = new ApplyMonitor(log, 2);
  const states = [5, 5, 5, 5, 6, 7].map((appliedIndex) => {
    monitor.tick(appliedIndex, 4);
    return monitor.isStalled;
  });

  assert.deepEqual(states, [false, false, true, true, false, false]);
  assert.deepEqual(log.take(), [
    [
      "warn: member cannot apply committed entries; ending its watches. Check its disk",
      { "applied-index": 5, "unapplied-entries": 4 },
    ],
    ["info: member applies entries again", { "applied-index": 6 }],
  ]);
});

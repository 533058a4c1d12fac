import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../ports/index.ts";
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

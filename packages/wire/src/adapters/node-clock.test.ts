import assert from "node:assert/strict";
import { test } from "node:test";
import { NodeClock } from "./node-clock.ts";

test("a timer of 2^31 ms, which overflows setTimeout(), does not fire at once", async () => {
  const clock = new NodeClock();
  let hasFired = false;
  const timer = clock.setTimer(2 ** 31, () => {
    hasFired = true;
  });
  await new Promise<void>((resolve) => clock.setTimer(2, resolve));
  timer.cancel();
  assert.equal(hasFired, false);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { LongTimerClock, timerMaxMs } from "./long-timer-clock.ts";

test("a delay beyond the range of setTimeout does not end at once", async () => {
  const clock = new LongTimerClock();
  let hasRun = false;
  const long = clock.setTimer(timerMaxMs + 1, () => {
    hasRun = true;
  });
  await new Promise<void>((resolve) => clock.setTimer(1, resolve));
  long.cancel();
  assert.equal(hasRun, false);
});

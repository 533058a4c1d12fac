import assert from "node:assert/strict";
import { test } from "node:test";
import { SampledTimer } from "./sampled-timer.ts";

test("SampledTimer measures only every nth operation, and returns the last measured duration for the others", () => {
  let nowMs = 0;
  let looks = 0;
  const look = () => {
    looks++;
    return nowMs;
  };
  const timer = new SampledTimer(look, 3);
  const tookSeconds = [1000, 2000, 3000, 4000, 5000].map((tookMs) => {
    const begunMs = timer.begin();
    nowMs += tookMs;
    return timer.end(begunMs);
  });
  assert.deepEqual(tookSeconds, [1, 1, 1, 4, 4]);
  assert.equal(looks, 4);
});

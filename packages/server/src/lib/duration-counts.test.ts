import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { DurationCounts, quantileMs } from "./duration-counts.ts";

test("quantileMs() is within 26 % of the true duration, for durations from 4 µs to 10 minutes", () => {
  const durations = fc.array(fc.integer({ min: 4, max: 600_000_000 }), { minLength: 1, maxLength: 50 });
  fc.assert(
    fc.property(durations, fc.constantFrom(0.5, 0.99, 1), (microseconds, share) => {
      const counted = new DurationCounts();
      for (const one of microseconds) counted.add(one / 1e6);
      const sorted = microseconds.toSorted((a, b) => a - b);
      const trueMs = sorted[Math.ceil(share * sorted.length) - 1]! / 1000;
      const foundMs = quantileMs(counted.counts, share);
      assert.ok(foundMs >= trueMs * 0.79 && foundMs <= trueMs * 1.26, `${foundMs} for ${trueMs}`);
    }),
  );
});

test("out-of-range durations count in the first or last bucket, and the quantile of no durations is NaN", () => {
  const counted = new DurationCounts();
  assert.ok(Number.isNaN(quantileMs(counted.counts, 0.5)));
  for (const seconds of [-1, 0, 1e12]) counted.add(seconds);
  assert.equal(counted.counts[0], 2);
  assert.equal(quantileMs(counted.counts, 1), 2 ** 31 / 1000);
});

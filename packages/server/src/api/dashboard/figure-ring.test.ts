import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { FigureRing } from "./figure-ring.ts";

test("FigureRing keeps the most recent steps, and fills skipped steps with the next sample", () => {
  const pauses = fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1, maxLength: 30 });
  fc.assert(
    fc.property(fc.nat(50), pauses, (begin, steps) => {
      const ring = new FigureRing({ steps: 7, figures: 2, begin });
      const all: number[] = [];
      let step = begin - 1;
      for (const pause of steps) {
        step += pause;
        const value = all.length;
        while (begin + all.length <= step) all.push(value);
        ring.add(step, Float32Array.of(value, -value));
      }
      const kept = all.slice(-7);
      assert.deepEqual([ring.first, ring.end], [step + 1 - kept.length, step + 1]);
      assert.deepEqual(ring.from(ring.first, 0), kept);
      assert.deepEqual(
        ring.from(ring.end - 1, 1).map((value) => -value),
        kept.slice(-1),
      );
    }),
  );
});

test("a new FigureRing starts and ends at its `begin` step, and returns no samples", () => {
  const ring = new FigureRing({ steps: 7, figures: 1, begin: 5 });
  assert.deepEqual([ring.first, ring.end, ring.from(5, 0)], [5, 5, []]);
});

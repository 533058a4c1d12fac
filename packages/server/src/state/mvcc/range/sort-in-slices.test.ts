import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { sortInSlices } from "./sort-in-slices.ts";

test("sortInSlices() is a stable sort for any slice size", () => {
  fc.assert(
    fc.property(
      fc.array(fc.nat(50), { maxLength: 4000, size: "max" }),
      fc.integer({ min: 1, max: 3000 }),
      (keys, keysMax) => {
        const items = keys.map((key, place) => ({ key, place }));
        const expected = [...items].sort((a, b) => a.key - b.key);
        const sort = sortInSlices([...items], (a, b) => a.key - b.key, { keysMax });
        let slice = sort.next();
        for (let slices = 0; !slice.done; slices++) {
          assert.ok(slices < 100_000);
          slice = sort.next();
        }
        assert.deepEqual(slice.value, expected);
      },
    ),
    { numRuns: 50 },
  );
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { NodeRandom } from "./node-random.ts";

test("below() returns every integer from 0 to just under its bound, and no other", () => {
  const random = new NodeRandom();
  const seen = new Set<number>();
  for (let i = 0; i < 1000; i++) seen.add(random.below(7));
  assert.deepEqual([...seen].sort(), [0, 1, 2, 3, 4, 5, 6]);
  assert.equal(random.below(1), 0);
  assert.ok(random.below(2 ** 32) < 2 ** 32);
});

test("uint64() returns distinct unsigned 64-bit integers, including some with the high bit set", () => {
  const random = new NodeRandom();
  const drawn = Array.from({ length: 200 }, () => random.uint64());
  assert.equal(new Set(drawn).size, 200);
  assert.ok(drawn.every((value) => value >= 0n && value < 2n ** 64n));
  assert.ok(drawn.some((value) => value >= 2n ** 63n));
});

test("below() throws for a bound that is not an integer from 1 to 2^32", () => {
  for (const bound of [0, -1, 1.5, 2 ** 33]) assert.throws(() => new NodeRandom().below(bound));
});

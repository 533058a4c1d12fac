// Tests `Inflights`, the window of unacknowledged messages, against a model that is a plain array.
import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { Inflights } from "./index.ts";

type Step = { add: number } | { free: number };

const step: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ add: fc.nat({ max: 9 }) }),
  fc.record({ free: fc.nat({ max: 60 }) }),
);

test("Inflights matches an array model in its message count, and in when it reaches the message or byte limit", () => {
  fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 12 }),
      fc.integer({ min: 1, max: 40 }),
      fc.array(step),
      (max, bytes, steps) => {
        const window = new Inflights(max, bytes);
        let model: { index: number; size: number }[] = [];
        let next = 1;
        const isFull = () => model.length === max || model.reduce((sum, { size }) => sum + size, 0) >= bytes;
        for (const one of steps) {
          if ("free" in one) {
            window.freeUpTo(one.free);
            model = model.filter(({ index }) => index > one.free);
          } else if (!isFull()) {
            window.add(next, one.add);
            model.push({ index: next++, size: one.add });
          }
          assert.equal(window.count, model.length);
          assert.equal(window.full, isFull());
        }
      },
    ),
  );
});

test("Inflights.add() throws if the window is full", () => {
  const window = new Inflights(1, Number.POSITIVE_INFINITY);
  window.add(1, 1);
  assert.throws(() => window.add(2, 1), /inflights are full: 1 messages/);
});

test("Inflights keeps the order and the sizes of its messages while it wraps around and grows", () => {
  const window = new Inflights(100, 1000);
  let next = 1;
  for (let acknowledged = 1; acknowledged <= 12; acknowledged++) {
    for (let i = 0; i < 2; i++) window.add(next, next++);
    window.freeUpTo(acknowledged);
    assert.equal(window.count, acknowledged);
  }

  // The messages 13 to 24 have 222 bytes.
  window.add(25, 777);
  assert.equal(window.full, false);
  window.add(26, 1);
  assert.equal(window.full, true);

  window.reset();
  assert.deepEqual([window.count, window.full], [0, false]);
});

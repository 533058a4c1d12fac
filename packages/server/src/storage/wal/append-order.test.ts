import assert from "node:assert/strict";
import { test } from "node:test";
import { AppendOrder } from "./append-order.ts";
import { entryOf } from "./testing/wal-fixture.ts";

/** Returns the order after the entries 1 to 3, of which two are committed, and a vote in term 2. */
function orderInUse(): AppendOrder {
  const order = new AppendOrder();
  order.entries([entryOf(1), entryOf(2), entryOf(3)]);
  order.hardState({ term: 2, vote: 7n, commit: 2 });
  return order;
}

test("a record that a restart would refuse, or that goes back on a vote, is an assertion failure", () => {
  assert.throws(() => orderInUse().entries([entryOf(5)]), /no gap/);
  assert.throws(() => orderInUse().entries([entryOf(2)]), /never overwrites a committed entry/);
  assert.throws(() => orderInUse().entries([entryOf(4), entryOf(6)]), /consecutive/);
  assert.throws(() => orderInUse().hardState({ term: 1, vote: 7n, commit: 2 }), /term never decreases/);
  assert.throws(() => orderInUse().hardState({ term: 2, vote: 8n, commit: 2 }), /one vote/);
  assert.throws(() => orderInUse().hardState({ term: 2, vote: 7n, commit: 4 }), /has every entry/);
});

test("a new leader may overwrite uncommitted entries, or skip ahead with a snapshot", () => {
  const order = orderInUse();

  assert.doesNotThrow(() => {
    order.hardState({ term: 3, vote: 8n, commit: 2 });
    order.entries([entryOf(3)]);
    order.snapshot(9);
    order.hardState({ term: 3, vote: 8n, commit: 9 });
    order.entries([entryOf(10)]);
  });
});

test("nothing is assumed about the records of earlier processes", () => {
  const order = new AppendOrder();

  assert.doesNotThrow(() => {
    order.snapshot(5);
    order.hardState({ term: 4, vote: 0n, commit: 80 });
    order.entries([entryOf(100)]);
  });
});

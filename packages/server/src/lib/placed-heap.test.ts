import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { PlacedHeap } from "./placed-heap.ts";

const item = (id: number) => ({ id, order: 0, heapPlace: -1 });
type Item = ReturnType<typeof item>;
const heapOf = () => new PlacedHeap<Item>((a, b) => a.order < b.order || (a.order === b.order && a.id < b.id));

const steps = fc.array(fc.tuple(fc.constantFrom("update", "remove"), fc.nat(19), fc.nat(50)), {
  maxLength: 200,
  size: "max",
});

test("a PlacedHeap yields its items in order after any additions, updates and removals", () => {
  fc.assert(
    fc.property(steps, (script) => {
      const heap = heapOf();
      const items = Array.from({ length: 20 }, (_, id) => item(id));
      const held = new Set<Item>();
      const sorted = () => [...held].sort((a, b) => a.order - b.order || a.id - b.id);
      for (const [action, which, order] of script) {
        const chosen = items[which]!;
        if (action === "remove") {
          heap.remove(chosen);
          held.delete(chosen);
        } else {
          chosen.order = order;
          heap.update(chosen);
          held.add(chosen);
        }
        assert.equal(heap.size, held.size);
        assert.equal(heap.first(), sorted()[0]);
      }
      for (const next of sorted()) {
        assert.equal(heap.first(), next);
        heap.remove(next);
      }
      assert.equal(heap.first(), undefined);
    }),
  );
});

test("after PlacedHeap.clear(), every item can be added again", () => {
  const heap = heapOf();
  const items = [item(1), item(2), item(3)];
  for (const each of items) heap.update(each);
  heap.clear();
  assert.equal(heap.size, 0);
  for (const each of items) heap.update(each);
  assert.equal(heap.size, 3);
});

test("PlacedHeap.update() throws if the item is already in another heap", () => {
  const one = item(1);
  heapOf().update(one);
  assert.throws(() => heapOf().update(one), /another heap/);
});

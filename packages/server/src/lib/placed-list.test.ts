import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { PlacedList } from "./placed-list.ts";

test("a PlacedList holds exactly the items that were added and not removed", () => {
  fc.assert(
    fc.property(fc.array(fc.nat(19), { maxLength: 200, size: "max" }), (turns) => {
      const items = Array.from({ length: 20 }, (_, id) => ({ id, listPlace: -1 }));
      const list = new PlacedList<(typeof items)[number]>();
      const held = new Set<number>();
      for (const id of turns) {
        const isHeld = held.delete(id);
        if (!isHeld) held.add(id);
        list[isHeld ? "remove" : "add"](items[id]!);
        assert.equal(list.size, held.size);
        assert.deepEqual(new Set(list.all().map((item) => item.id)), held);
        for (const item of items) assert.equal(item.listPlace !== -1, held.has(item.id));
      }
    }),
  );
});

test("removing an item that is not in the PlacedList throws", () => {
  const list = new PlacedList<{ listPlace: number }>();
  list.add({ listPlace: -1 });
  assert.throws(() => list.remove({ listPlace: -1 }), /not in this list/);
  assert.equal(list.size, 1);
});

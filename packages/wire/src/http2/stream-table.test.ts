import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import type { Http2Stream } from "./stream.ts";
import { StreamTable } from "./stream-table.ts";

function streamOf(id: number): Http2Stream {
  return { id, alike: undefined } as unknown as Http2Stream;
}

test("a stream table behaves like a Map, and lists streams in ID order", () => {
  const id = fc.integer({ min: 0, max: 300 }).map((n) => 2 * n + 1);
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.integer({ min: 0, max: 2 }), id), { maxLength: 1_000 }), (steps) => {
      const table = new StreamTable();
      const model = new Map<number, Http2Stream>();
      for (const [kind, id] of steps) {
        const present = table.get(id);
        assert.equal(present, model.get(id));
        if (present !== undefined && kind === 0) {
          table.remove(present);
          assert.equal(present.alike, undefined);
          model.delete(id);
        } else if (present === undefined && kind > 0) {
          model.set(id, streamOf(id));
          table.add(model.get(id)!);
        }
        assert.equal(table.size, model.size);
      }
      const ids = table.all().map((stream) => stream.id);
      assert.deepEqual(
        ids,
        [...model.keys()].sort((left, right) => left - right),
      );
    }),
    { numRuns: 200 },
  );
});

test("removing a stream that is not in the table leaves its size unchanged", () => {
  const table = new StreamTable();
  table.add(streamOf(1));
  table.remove(streamOf(33));
  assert.equal(table.size, 1);
});

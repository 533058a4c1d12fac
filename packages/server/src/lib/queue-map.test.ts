import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { type Queued, QueueMap } from "./queue-map.ts";

interface Entry extends Queued<Entry> {
  readonly name: string;
}

function namesOf(map: QueueMap<Entry>): string[] {
  const names: string[] = [];
  for (let entry = map.oldest; entry !== undefined; entry = entry.newer) names.push(entry.name);
  return names;
}

test("a QueueMap behaves like a Map for any sequence of additions and removals", () => {
  // Include IDs with the same low bits, which collide in one hash bucket.
  const id = fc.oneof(
    fc.bigInt({ min: 0n, max: 40n }),
    fc.bigInt({ min: 0n, max: 5n }).map((n) => n << 40n),
  );
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.boolean(), id), { maxLength: 2_000 }), (steps) => {
      const map = new QueueMap<Entry>();
      const model = new Map<bigint, Entry>();
      for (const [at, [adds, id]] of steps.entries()) {
        const present = map.get(id);
        assert.equal(present, model.get(id));
        if (adds && present === undefined) {
          const entry = { id, name: `${id}@${at}` };
          map.add(entry);
          model.set(id, entry);
        } else if (!adds && present !== undefined) {
          map.remove(present);
          model.delete(id);
        }
      }
      assert.deepEqual(
        namesOf(map),
        [...model.values()].map(({ name }) => name),
      );
      assert.equal(map.size, model.size);
    }),
    { numRuns: 200 },
  );
});

test("a QueueMap finds all of 5,000 entries, more than its initial number of buckets", () => {
  const map = new QueueMap<Entry>();
  for (let i = 0; i < 5_000; i++) map.add({ id: BigInt(i), name: String(i) });
  for (let i = 0; i < 5_000; i++) assert.equal(map.get(BigInt(i))?.name, String(i));
});

test("an entry that is removed from a QueueMap keeps no references to other entries", () => {
  const map = new QueueMap<Entry>();
  const entries = [0n, 256n, 512n].map((id): Entry => ({ id, name: "" }));
  for (const entry of entries) map.add(entry);
  for (const entry of entries) map.remove(entry);
  for (const { older, newer, alike } of entries)
    assert.deepEqual([older, newer, alike], [undefined, undefined, undefined]);
});

test("QueueMap.remove() throws if the entry is not in the map", () => {
  assert.throws(() => new QueueMap<Entry>().remove({ id: 1n, name: "" }), /is in the map/);
});

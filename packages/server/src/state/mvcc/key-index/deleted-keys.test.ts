import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { deletedKeys } from "./deleted-keys.ts";
import { KeyIndex } from "./key-index.ts";

const toggles = fc.array(fc.nat(30), { minLength: 40, maxLength: 120 });
const searches = fc.record({
  start: fc.nat(10),
  end: fc.integer({ min: 10, max: 31 }),
  fromRevision: fc.nat(60),
  toRevision: fc.integer({ min: 40, max: 120 }),
  foundMax: fc.integer({ min: 1, max: 5 }),
  examinedMax: fc.integer({ min: 1, max: 20 }),
});

test("the pages of deletedKeys() are bounded, and together equal a naive filter of the keys that stay deleted", () => {
  fc.assert(
    fc.property(toggles, searches, (names, { start, end, ...request }) => {
      const index = new KeyIndex(4);
      const deletions = new Map<number, number>();
      for (const [at, name] of names.entries()) {
        const key = Uint8Array.of(name);
        if (index.newest(key)?.dead === false) {
          index.bury(key, { main: at + 1, sub: 0 });
          deletions.set(name, at + 1);
        } else {
          index.put(key, { main: at + 1, sub: 0, leased: false, bytes: 1 });
          deletions.delete(name);
        }
      }

      const found: number[][] = [];
      for (let from: Uint8Array | undefined = Uint8Array.of(start); from !== undefined; ) {
        const { keys, next } = deletedKeys(index, { ...request, interval: { start: from, end: Uint8Array.of(end) } });
        assert.ok(keys.length <= Math.min(request.foundMax, request.examinedMax + 4));
        found.push(...keys.map(({ key, revision }) => [key[0]!, revision]));
        from = next;
      }

      const expected = [...deletions]
        .filter(([name]) => name >= start && name < end)
        .filter(([, revision]) => revision >= request.fromRevision && revision <= request.toRevision)
        .sort(([left], [right]) => left - right);
      assert.deepEqual(found, expected);
    }),
  );
});

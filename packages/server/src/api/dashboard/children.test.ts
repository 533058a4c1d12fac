import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { compareBytes } from "../../lib/bytes.ts";
import { keyBytes, keyString } from "../../lib/key-string.ts";
import type { KeyInterval } from "../../state/mvcc/index.ts";
import { childrenOf } from "./children.ts";

/** Returns a fake index over a sorted list of keys. */
function listed(keys: readonly string[]) {
  const sorted = [...new Set(keys)].map(keyBytes).sort(compareBytes);
  const within = ({ start, end }: KeyInterval) =>
    sorted.filter((key) => compareBytes(key, start) >= 0 && (end === undefined || compareBytes(key, end) < 0));
  return {
    countKeys: (interval: KeyInterval) => within(interval).length,
    keyAt: (interval: KeyInterval, n: number) => within(interval)[n],
  };
}

interface Asked {
  readonly prefix?: string;
  readonly separator?: string;
  readonly after?: string;
  readonly offset?: number;
  readonly limit?: number;
}

function children(keys: readonly string[], { prefix = "", separator = "/", after, offset = 0, limit = 9 }: Asked) {
  const request = { prefix: keyBytes(prefix), separator: keyBytes(separator), offset, limit };
  return childrenOf(listed(keys), { ...request, after: after === undefined ? undefined : keyBytes(after) }).map(
    ({ name, count }) => `${keyString(name)} ${count}`,
  );
}

const keys = ["a", "a-b", "a/", "a/1", "a/2/3", "a/2/4", "b", "/c/d"];

test("childrenOf() lists names up to the next separator, each with the number of keys below it", () => {
  assert.deepEqual(children(keys, {}), ["/ 1", "a 1", "a-b 1", "a/ 4", "b 1"]);
  assert.deepEqual(children(keys, { prefix: "a/" }), [" 1", "1 1", "2/ 2"]);
  assert.deepEqual(children(keys, { prefix: "a/", after: "" }), ["1 1", "2/ 2"]);
  assert.deepEqual(children(keys, { prefix: "a", separator: "" }).length, 6);
  assert.deepEqual(children(keys, { separator: "", offset: 6 }), ["a/2/4 1", "b 1"]);
  assert.deepEqual(children(keys, { prefix: "x" }), []);
});

test("paging through childrenOf() gives the same names as one full listing, and counts every key once", () => {
  const letters = fc.constantFrom("a", "/", "\xff");
  const key = fc.string({ unit: letters, minLength: 1, maxLength: 6 });
  const separators = fc.constantFrom("/", "//", "\xff", "");
  fc.assert(
    fc.property(fc.array(key, { maxLength: 20 }), separators, fc.constantFrom("", "a", "/", "\xff"), (all, ...rest) => {
      const [separator, prefix] = rest;
      const whole = children(all, { prefix, separator, limit: 100 });
      const slices: string[] = [];
      for (let after: string | undefined; slices.length <= whole.length; ) {
        const [next] = children(all, { prefix, separator, limit: 1, ...(after === undefined ? {} : { after }) });
        if (next === undefined) break;
        slices.push(next);
        after = next.replace(/ \d+$/, "");
      }
      assert.deepEqual(slices, whole);
      const counted = whole.reduce((sum, child) => sum + Number(/ (\d+)$/.exec(child)![1]), 0);
      assert.equal(counted, new Set(all.filter((one) => one.startsWith(prefix))).size);
    }),
  );
});

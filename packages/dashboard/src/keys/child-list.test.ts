import assert from "node:assert/strict";
import { test } from "node:test";
import { ChildList, type Gap } from "./child-list.ts";

const child = { name: "m", count: 1, isFolder: false };

/** Returns a list of 1,000 keys, of which only `child` in the middle is loaded. */
function listWithTwoGaps(): ChildList {
  const list = new ChildList(1000);
  const gap = list.parts[0] as Gap;
  list.add({ gap, after: undefined, offset: 500, rowsBefore: 0 }, { children: [child], isLast: false });
  assert.equal(list.parts.length, 3);
  return list;
}

test("two gaps merge when the last key between them is deleted", () => {
  const list = listWithTwoGaps();
  list.count(child, -1);
  assert.deepEqual(list.parts, [{ keys: 999, rows: 999 }]);
});

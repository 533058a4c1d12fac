import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { aroundChanges, compareLines } from "./line-difference.ts";

const shown = (before: string, after: string) =>
  compareLines(before, after).map(({ kind, text }) => `${kind[0]}${text}`);

test("compareLines() lists removed lines before added lines", () => {
  assert.deepEqual(shown("a\nb\nc", "a\nx\nc"), ["sa", "rb", "ax", "sc"]);
  assert.deepEqual(shown("a\nb\nc\nd", "b\nc\ne\nd"), ["ra", "sb", "sc", "ae", "sd"]);
});

test("both texts can be rebuilt from the diff of compareLines(), whose unchanged lines are a longest common subsequence", () => {
  const text = fc.array(fc.constantFrom("a", "b", "c"), { maxLength: 8 }).map((lines) => lines.join("\n"));
  const common = (old: readonly string[], fresh: readonly string[]): number => {
    if (old.length === 0 || fresh.length === 0) return 0;
    if (old[0] === fresh[0]) return 1 + common(old.slice(1), fresh.slice(1));
    return Math.max(common(old.slice(1), fresh), common(old, fresh.slice(1)));
  };
  fc.assert(
    fc.property(text, text, (before, after) => {
      const lines = compareLines(before, after);
      const without = (kind: string) => lines.filter((line) => line.kind !== kind).map((line) => line.text);
      assert.equal(without("added").join("\n"), before);
      assert.equal(without("removed").join("\n"), after);
      const same = lines.filter(({ kind }) => kind === "same").length;
      assert.equal(same, common(before.split("\n"), after.split("\n")));
    }),
  );
});

test("aroundChanges() omits lines that are far from any change", () => {
  const many = Array.from({ length: 20 }, (_, at) => `line ${at}`);
  const lines = aroundChanges(
    compareLines(many.join("\n"), [...many.slice(0, 10), "new", ...many.slice(10)].join("\n")),
    1,
  );
  assert.deepEqual(
    lines.map((line) => (line.kind === "skipped" ? line.count : line.text)),
    [9, "line 9", "new", "line 10", 9],
  );
});

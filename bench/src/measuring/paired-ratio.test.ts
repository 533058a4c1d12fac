import assert from "node:assert/strict";
import { test } from "node:test";
import { pairedRatio, ratioText } from "./paired-ratio.ts";

test("a change of the machine's speed that affects both servers adds no error", () => {
  assert.deepEqual(pairedRatio([20, 200, 60], [10, 100, 30]), { value: 2, error: 0 });
});

test("the error follows the scatter of the rounds' ratios, and shrinks with their number", () => {
  const ours = [180, 200, 220];
  const other = [100, 100, 100];
  assert.equal(ratioText(pairedRatio(ours, other)), " (2.00 ± 0.15)");
  assert.equal(ratioText(pairedRatio([...ours, ...ours, ...ours], [...other, ...other, ...other])), " (2.00 ± 0.07)");
});

test("a round in which a server has no figure is left out, and two rounds give no error", () => {
  assert.equal(ratioText(pairedRatio([10, undefined, 30], [5, 7, 15])), " (2.00)");
  assert.equal(ratioText(pairedRatio([], [5])), "");
});

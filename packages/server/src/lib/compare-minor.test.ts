import assert from "node:assert/strict";
import { test } from "node:test";
import { compareMinor } from "./compare-minor.ts";

const ascending = ["nonsense", "0.4.9", "2.3.8", "3.4.23", "3.5.0", "3.10.1", "10.0.0"];

test("compareMinor() orders releases numerically, and sorts invalid versions first", () => {
  for (const [i, left] of ascending.entries())
    for (const [j, right] of ascending.entries()) assert.equal(Math.sign(compareMinor(left, right)), Math.sign(i - j));
});

test("compareMinor() treats releases of one minor version as equal", () => {
  assert.equal(compareMinor("3.5.0", "3.5.21"), 0);
  assert.equal(compareMinor("3.6.0-rc.1", "3.6.0"), 0);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { parsePlace, placeText } from "./place.ts";

test("placeText() and parsePlace() round-trip a key that contains URL metacharacters", () => {
  const key = "a?b=c&d#e/<f>\\x00 é";
  const { view, part, about } = parsePlace(placeText("keys/v3", { key, prefix: "", other: undefined }));
  assert.deepEqual([view, part, ...about], ["keys", "v3", ["key", key]]);
});

test("parsePlace() of an empty string returns an empty view name", () => {
  assert.equal(parsePlace("").view, "");
});

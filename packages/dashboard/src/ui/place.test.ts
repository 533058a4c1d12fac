import assert from "node:assert/strict";
import { test } from "node:test";
import { parsePlace, placeText } from "./place.ts";

test("a location round-trips for any key name", () => {
  const key = "a?b=c&d#e/<f>\\x00 é";
  const { view, part, about } = parsePlace(placeText("keys/v3", { key, prefix: "", other: undefined }));
  assert.deepEqual([view, part, ...about], ["keys", "v3", ["key", key]]);
});

test("an empty address names no view", () => {
  assert.equal(parsePlace("").view, "");
});

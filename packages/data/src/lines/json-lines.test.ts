import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { jsonLines } from "./json-lines.ts";

test("jsonLines() puts each property and array element on its own line, and preserves the text of numbers", () => {
  const text = '{"id":12345678901234567890,"a":[1.0,2],"b":{},"c":[ ],"d":"x, {y}: \\" z"}';
  const expected = `{
  "id": 12345678901234567890,
  "a": [
    1.0,
    2
  ],
  "b": {},
  "c": [],
  "d": "x, {y}: \\" z"
}`;
  assert.equal(jsonLines(text), expected);
});

test("jsonLines() returns undefined unless the text is a valid JSON object or array", () => {
  for (const text of ["12", '"a"', "{a}", "[1", ""]) assert.equal(jsonLines(text), undefined);
});

test("jsonLines() formats like JSON.stringify(), regardless of the input's whitespace", () => {
  fc.assert(
    fc.property(fc.oneof(fc.array(fc.jsonValue()), fc.dictionary(fc.string(), fc.jsonValue())), (value) => {
      const expected = JSON.stringify(value, undefined, 2);
      assert.equal(jsonLines(JSON.stringify(value)), expected);
      assert.equal(jsonLines(JSON.stringify(value, undefined, "\t")), expected);
    }),
  );
});

test("jsonLines() returns undefined for JSON that is nested 1,000 levels deep", () => {
  assert.equal(jsonLines("[".repeat(1_000) + "]".repeat(1_000)), undefined);
});

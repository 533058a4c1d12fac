/**
 * Tests that a recording merged from several runs matches at any starting v2 index, and that other differences are
 * reported.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { JsonObject } from "../json.ts";
import { compareResponse } from "./compare.ts";
import { mergeResponses } from "./merge.ts";
import { documentsOf, type Observed } from "./observe.ts";

function responseAt(base: number, fields: JsonObject = {}): Observed {
  const key = `/<q>/${String(base + 1).padStart(4, "0")}`;
  return {
    status: 201,
    headers: { allow: "GET" },
    index: base + 1,
    isComplete: true,
    body: { json: { key, index: base + 1, ttl: { $ttl: 10 }, uptime: base * base, list: [1, 2], ...fields } },
    endsInNewline: true,
    isMissorted: false,
  };
}

const bases = [3, 9, 20];
const recording = {
  step: 1,
  ...mergeResponses(
    bases.map((base) => responseAt(base)),
    bases,
  ),
};
const differencesOf = (got: Observed, isStrict = false) => compareResponse(recording, got, { base: 100, isStrict });

test("a response matches its recording even if the v2 index starts elsewhere and the TTL is 2 s off", () => {
  assert.deepEqual(differencesOf(responseAt(100, { ttl: { $ttl: 8 } }), true), []);
});

test("in a slow replay, a TTL may be lower by the time that has passed, but no lower and no higher", () => {
  const matches = ($ttl: number) =>
    compareResponse(recording, responseAt(100, { ttl: { $ttl } }), { base: 100, isStrict: true, lagSeconds: 4 })
      .length === 0;

  assert.deepEqual([4, 5, 7, 12, 13].filter(matches), [5, 7, 12]);
});

test("a missing or extra body field is reported, and so is a value that the recording does not allow", () => {
  const changes: JsonObject[] = [
    { key: "/<q>/101" },
    { index: 102 },
    { index: "101" },
    { ttl: { $ttl: 7 } },
    { ttl: "10" },
    { uptime: undefined },
    { list: [2, 1] },
    { list: [1, 2, 3] },
    { surplus: null },
  ];

  for (const change of changes) assert.notDeepEqual(differencesOf(responseAt(100, change)), [], JSON.stringify(change));
});

test("a change to the status, headers, completion, order or kind of body is reported", () => {
  const changes: Partial<Observed>[] = [
    { status: 200 },
    { status: "error" },
    { headers: {} },
    { headers: { allow: "GET", location: "/" } },
    { index: 100 },
    { index: undefined },
    { isComplete: false },
    { isMissorted: true },
    { body: {} },
    { body: { text: "x" } },
  ];

  for (const change of changes)
    assert.notDeepEqual(differencesOf({ ...responseAt(100), ...change }), [], JSON.stringify(change));
});

test("a missing trailing newline is reported only in a strict comparison", () => {
  const got = { ...responseAt(100), endsInNewline: false };

  assert.equal(differencesOf(got).length, 0);
  assert.equal(differencesOf(got, true).length, 1);
});

test("documentsOf() returns the complete JSON documents of a streamed body, and nothing for plain text", () => {
  assert.deepEqual(documentsOf('{"a":"}\\""}[1]\n{"b":"}'), [{ a: '}"' }, [1]]);
  assert.deepEqual(documentsOf("100: Key not found [7]"), []);
});

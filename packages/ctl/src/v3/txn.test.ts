import assert from "node:assert/strict";
import { test } from "node:test";
import { CompareResult, CompareTarget } from "@etcd-ts/proto";
import { bytesOf } from "../text/index.ts";
import { splitLine } from "./split-line.ts";
import { parseCompare } from "./txn.ts";

const { EQUAL, GREATER, LESS, NOT_EQUAL } = CompareResult;

for (const { line, ...expected } of [
  { line: 'value("k") = "v"', target: CompareTarget.VALUE, result: EQUAL, value: bytesOf("v") },
  { line: 'val("k")!="a b"', target: CompareTarget.VALUE, result: NOT_EQUAL, value: bytesOf("a b") },
  { line: 'ver("k") > "1"', target: CompareTarget.VERSION, result: GREATER, version: 1 },
  { line: 'c("k") < "7"', target: CompareTarget.CREATE, result: LESS, createRevision: 7 },
  { line: 'mod( "k" ) = "0"', target: CompareTarget.MOD, result: EQUAL, modRevision: 0 },
  { line: 'lease("k") = "1f"', target: CompareTarget.LEASE, result: EQUAL, lease: 31n },
]) {
  test(`parseCompare() parses the comparison ${line}`, () => {
    const compare = parseCompare(line);
    assert.deepEqual({ ...compare, ...expected, key: bytesOf("k") }, compare);
  });
}

for (const [line, complaint] of [
  ["nonsense", "malformed comparison: nonsense"],
  ['mod("k") "0"', 'malformed comparison: mod("k") "0"'],
  ['hue("k") = "0"', 'malformed comparison: hue("k") = "0" (unknown target hue)'],
  ['mod("k") = "x"', 'invalid txn compare request: mod("k") = "x"'],
] as const) {
  test(`parseCompare() rejects the invalid comparison ${line}`, () => {
    assert.throws(() => parseCompare(line), { exitCode: 3, message: complaint });
  });
}

test("splitLine() keeps quoted words together", () => {
  const words = splitLine(`put "two words" 'and "more"' --prev-kv "tab\\there" x`);
  assert.deepEqual(words, ["put", "two words", 'and "more"', "--prev-kv", "tab\there", "x"]);
});

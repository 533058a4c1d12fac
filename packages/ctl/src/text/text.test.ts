import assert from "node:assert/strict";
import { test } from "node:test";
import { formatGoDuration, readGoDuration } from "@etcd-ts/proto";
import fc from "fast-check";
import { bytesOf, goQuote, parseInteger, prefixEnd, readQuoted, textOf } from "./index.ts";

test("textOf() and bytesOf() round-trip arbitrary bytes", () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      assert.deepEqual(bytesOf(textOf(bytes)), bytes);
    }),
  );
});

test("goQuote() and readQuoted() round-trip arbitrary bytes", () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      const read = readQuoted(`${goQuote(bytes)} rest`);
      assert.deepEqual(read && bytesOf(read.text), bytes);
      assert.equal(read?.rest, " rest");
    }),
  );
});

for (const [bytes, quoted] of [
  ["plain text", '"plain text"'],
  ['"\\', '"\\"\\\\"'],
  ["\t\u0000\u007f", '"\\t\\x00\\x7f"'],
  ["\u4e2d\u6587 \u{1f600}", '"\u4e2d\u6587 \u{1f600}"'],
  ["\u00a0\u200b\u{e0001}", '"\\u00a0\\u200b\\U000e0001"'],
  [Uint8Array.of(0x61, 0xff, 0xc3, 0x28), '"a\\xff\\xc3("'],
] as const) {
  test(`goQuote() quotes its input as ${quoted}, as Go does`, () => assert.equal(goQuote(bytes), quoted));
}

for (const text of ['"open', '"\\q"', '"\\ud800"', "plain", '"\\400"']) {
  test(`readQuoted() rejects the invalid string ${text}`, () => assert.equal(readQuoted(text), undefined));
}

for (const [text, value] of [
  ["0x1F", 31n],
  ["017", 15n],
  ["0b11", 3n],
  ["1_000", 1000n],
  ["-5", -5n],
  ["9223372036854775807", 2n ** 63n - 1n],
] as const) {
  test(`parseInteger() parses the integer ${text}`, () => {
    assert.deepEqual(parseInteger(text, { base: 0, signed: true }), { ok: true, value });
  });
}

for (const [text, reason] of [
  ["9223372036854775808", "value out of range"],
  ["1__0", "invalid syntax"],
  ["", "invalid syntax"],
  ["0x", "invalid syntax"],
  ["08", "invalid syntax"],
] as const) {
  test(`parseInteger() refuses ${JSON.stringify(text)} with Go's error message`, () => {
    const error = `strconv.ParseInt: parsing ${JSON.stringify(text)}: ${reason}`;
    assert.deepEqual(parseInteger(text, { base: 0, signed: true }), { ok: false, error });
  });
}

for (const [text, ms] of [
  ["1h30m", 5_400_000],
  ["-1.5s", -1500],
  ["0", 0],
  ["100ms", 100],
  ["2us", 0.002],
] as const) {
  test(`readGoDuration() parses the duration ${text}`, () =>
    assert.deepEqual(readGoDuration(text, goQuote), { ok: true, value: ms }));
}

for (const [text, error] of [
  ["5", 'time: missing unit in duration "5"'],
  ["5x", 'time: unknown unit "x" in duration "5x"'],
  ["soon", 'time: invalid duration "soon"'],
  ["", 'time: invalid duration ""'],
] as const) {
  test(`readGoDuration() refuses ${JSON.stringify(text)} with Go's error message`, () => {
    assert.deepEqual(readGoDuration(text, goQuote), { ok: false, error });
  });
}

for (const [ms, text] of [
  [0, "0s"],
  [1.2345678, "1.234568ms"],
  [0.0005, "500ns"],
  [61_500, "1m1.5s"],
  [7_200_000, "2h0m0s"],
] as const) {
  test(`formatGoDuration() formats a duration as ${text}`, () => assert.equal(formatGoDuration(ms), text));
}

for (const [prefix, end] of [
  [[0x61], [0x62]],
  [[0x61, 0xff], [0x62]],
  [[0xff, 0xff], [0]],
] as const) {
  test(`prefixEnd() of the bytes [${prefix}] returns [${end}]`, () => {
    assert.deepEqual(prefixEnd(Uint8Array.from(prefix)), Uint8Array.from(end));
  });
}

import assert from "node:assert/strict";
import { test } from "node:test";
import { counted, formatBytes, formatCount, formatMs, formatShare, formatSpan, listed, threeDigits } from "./format.ts";

const cases: readonly (readonly [made: string, expected: string])[] = [
  [formatCount(1_234_567), "1,234,567"],
  [formatCount(null), "–"],
  [formatBytes(0), "0 B"],
  [formatBytes(1023), "1 KiB"],
  [formatBytes(1536), "1.5 KiB"],
  [formatBytes(2 ** 31), "2 GiB"],
  [formatBytes(123_456_789), "118 MiB"],
  [formatMs(0.4213), "0.42 ms"],
  [formatMs(12.34), "12.3 ms"],
  [formatMs(1300), "1.3 s"],
  [threeDigits(1250.4), "1,250"],
  [threeDigits(100), "100"],
  [formatSpan(12_900), "12 s"],
  [formatSpan(3 * 60_000 + 59_000), "3 min"],
  [formatSpan(2 * 3_600_000 + 5 * 60_000), "2 h 5 min"],
  [formatSpan(3 * 86_400_000), "3 d"],
  [formatShare(0.853), "85.3 %"],
  [counted(1, "key"), "1 key"],
  [counted(1000, "key"), "1,000 keys"],
];

for (const [made, expected] of cases) test(`a number is formatted as ${expected}`, () => assert.equal(made, expected));

test("listed() joins names as an English list", () => {
  assert.deepEqual(
    [listed([]), listed(["a"]), listed(["a", "b"]), listed(["a", "b", "c"])],
    ["", "a", "a and b", "a, b and c"],
  );
});

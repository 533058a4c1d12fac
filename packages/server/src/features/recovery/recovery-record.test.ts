import assert from "node:assert/strict";
import { test } from "node:test";
import { revisionAbove } from "./recovery-record.ts";

const cases: [name: string, time: string, known: number[], revision: number][] = [
  ["the clock decides if it is ahead of all that is known", "2026-01-02T00:00:00Z", [7, 50], 8_640_000_000],
  ["the clock decides if nothing is known", "2026-01-02T00:00:01Z", [], 8_640_100_000],
  ["the highest known revision decides if it is near the clock", "2026-01-02T00:00:00Z", [8e9, 5], 9e9],
  ["a clock that was never set does not count", "1970-01-01T00:00:00Z", [50, 7], 1_000_000_050],
  ["a clock that would reach 10^14 does not count", "2057-09-09T01:46:40Z", [50], 1_000_000_050],
  ["the last second below 10^14 counts", "2057-09-09T01:46:39Z", [50], 1e14 - 100_000],
  ["a known revision counts also above 10^14", "2027-01-01T00:00:00Z", [2e14], 2e14 + 1e9],
  ["no revision passes the limit of a bump", "2027-01-01T00:00:00Z", [9e15 - 1], 9e15],
];

for (const [name, time, known, revision] of cases)
  test(`the raised revision: ${name}`, () => assert.equal(revisionAbove(Date.parse(time), ...known), revision));

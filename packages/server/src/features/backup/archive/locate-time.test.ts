import assert from "node:assert/strict";
import { test } from "node:test";
import { cutAt } from "./locate-time.ts";

const cases: [story: string, times: number[], target: number, count: number, isEstimate: boolean][] = [
  ["times in order", [10, 20, 20, 30], 20, 3, false],
  ["a target before all times", [10, 20], 5, 0, false],
  ["a target after a clock was ahead", [10, 20, 9030, 9040, 50, 60, 70], 65, 6, false],
  ["a target before a clock was ahead", [10, 20, 9030, 9040, 50], 15, 1, false],
  ["a target while a clock was ahead", [10, 20, 9030, 9040, 50], 45, 3, true],
  ["a target that a clock which was ahead had shown too", [10, 1020, 1030, 40, 500, 1015, 1040], 1025, 6, false],
  ["a target before a clock was behind", [9010, 9020, 30, 40, 9050], 9015, 1, false],
  ["a target after a clock was behind", [9010, 9020, 30, 40, 9050, 9060, 9070], 9065, 6, false],
  ["a target while a clock was behind", [9010, 9020, 30, 40, 9050], 9025, 3, true],
  ["a clock that was behind after an idle time", [10, 5000, 4001, 5002], 4500, 1, false],
  ["a clock that was ahead from the start", [9010, 9020, 30, 40, 50], 45, 4, false],
  ["a clock that was behind until the end", [9010, 9020, 30, 40], 9015, 1, false],
  ["a clock that was ahead twice", [10, 9020, 30, 5040, 50, 60, 70], 65, 6, false],
];

for (const [story, times, target, count, isEstimate] of cases) {
  test(`cutAt() places ${count} of ${times.length} timestamps before the target time, given ${story}`, () => {
    const cut = cutAt(
      times.map((timeMs) => ({ timeMs })),
      target,
    );
    assert.deepEqual([cut.count, cut.episodes.length > 0], [count, isEstimate]);
  });
}

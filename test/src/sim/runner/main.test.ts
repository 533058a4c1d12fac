import assert from "node:assert/strict";
import { test } from "node:test";
import { main } from "./main.ts";

const cases: readonly (readonly [args: string, code: number, output: RegExp])[] = [
  ["--help", 0, /--seeds COUNT.*--operations: /s],
  ["--operations --bug no-such-bug", 2, /unknown bug "no-such-bug"/],
  ["--operations --joining", 2, /no model combines --joining --operations/],
  ["--operations --hosts 3", 2, /--hosts has no effect/],
  ["--witness-model --seeds 3", 2, /--seeds has no effect/],
  ["--seeds 0", 2, /at least 1/],
  ["--sedes 3", 2, /--sedes/],
  ["--seeds 2 --seconds 1 --hosts 1 --threads 1", 0, /2 of 2 schedules passed.*never while aheadOfDisk: power, kill/s],
  [
    "--operations --bug unsynced-vote",
    1,
    /--operations --seed 1 --bug unsynced-vote.*before (it|its term) is durable/s,
  ],
];

for (const [args, code, output] of cases) {
  test(`sim ${args} exits with ${code}`, async () => {
    const lines: string[] = [];
    assert.equal(await main(args.split(" "), (line) => void lines.push(line)), code);
    assert.match(lines.join("\n"), output);
  });
}

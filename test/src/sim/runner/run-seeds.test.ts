import assert from "node:assert/strict";
import { test } from "node:test";
import { endless } from "../deliberate-bugs/mutations.ts";
import { runSeeds } from "./run-seeds.ts";
import type { Report } from "./simulation-thread.ts";

const range = { seed: 1, end: 3, seconds: 2, hosts: 1 };

test("runSeeds() reports a schedule that hangs as stuck, with its seed, and goes on to the next seed", async () => {
  const reports: [number, Report][] = [];
  const tell = (seed: number, report: Report) => reports.push([seed, report]) > 0;
  const options = { threads: 1, patienceSeconds: 2 };
  assert.equal(await runSeeds({ ...range, mutation: endless.name }, tell, options), undefined);
  assert.deepEqual(
    reports.map(([seed, { isStuck }]) => [seed, isStuck]),
    [
      [1, true],
      [2, true],
    ],
  );
  assert.match(reports[0]![1].complaints[0]!, /^at \d+\.\d ms: what happens then had no end within 2 s of real time$/);
});

test("runSeeds() runs several schedules in a row on a single thread", async () => {
  const reports: Report[] = [];
  const tell = (_: number, report: Report) => reports.push(report) > 0;
  assert.equal(await runSeeds({ ...range, end: 5 }, tell, { threads: 1 }), undefined);
  assert.deepEqual(
    reports.map(({ complaints, counts }) => [complaints, counts!["calls"]! > 0]),
    Array(4).fill([[], true]),
  );
});

test("runSeeds() starts no further schedule once its callback returns false, and returns that seed", async () => {
  const seeds: number[] = [];
  const tell = (seed: number) => seeds.push(seed) === 0;
  assert.equal(await runSeeds(range, tell, { threads: 1 }), 1);
  assert.deepEqual(seeds, [1]);
});

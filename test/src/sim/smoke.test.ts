/** A few short schedules for `npm test`. The other test files here and `npm run suite -- sim` run many more. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { createPlan } from "./models/schedule/create-plan.ts";
import { runPlan } from "./models/schedule/run-plan.ts";

const seconds = 6;
const schedules = [
  { name: "a single member", seed: 1, hosts: 1 },
  { name: "a cluster of three", seed: 2, hosts: 3 },
  { name: "a cluster of two with a witness", seed: 4, hosts: 2, witness: true },
  { name: "a cluster of two on a journal", seed: 6, hosts: 2, journal: true },
];

for (const { name, ...options } of schedules) {
  test(`${name} keeps its guarantees under simulated faults`, async () => {
    const { outcome, complaints } = await runPlan(createPlan({ ...options, seconds }));

    assert.deepEqual(complaints, []);
    assert.ok(outcome.history.calls.filter(({ response }) => response !== undefined).length > 10, "too few responses");
    assert.ok(outcome.lives > options.hosts, "no member restarted");
  });
}

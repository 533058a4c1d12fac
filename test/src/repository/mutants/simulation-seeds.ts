/**
 * The first seeds of the cluster simulation as tests, which measure the mutants that the simulation catches by itself.
 */
import assert from "node:assert/strict";
import { createPlan, runPlan } from "../../sim/index.ts";
import { test } from "./test-registry.ts";

for (let seed = 1; seed <= 5; seed++) {
  test(`seed ${seed} of the cluster simulation`, async () => {
    const { complaints } = await runPlan(createPlan({ seed, seconds: 30, hosts: 0 }));
    assert.ok(complaints.length === 0, complaints[0]);
  });
}

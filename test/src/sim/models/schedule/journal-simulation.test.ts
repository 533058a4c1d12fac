import assert from "node:assert/strict";
import { test } from "node:test";
import { createPlan } from "./create-plan.ts";
import { hashOf, runPlan } from "./run-plan.ts";

test("servers on a journal keep their guarantees despite appends of unknown outcome, pauses, wiped disks and lost entries", async () => {
  for (let seed = 1; seed <= 4; seed++) {
    const { complaints } = await runPlan(createPlan({ seed, seconds: 8, hosts: 3, journal: true }));
    assert.deepEqual(complaints, [], `npm run suite -- sim --journal --seed ${seed} --seconds 8 --hosts 3`);
  }
});

test("the same seed produces the same history on a journal", async () => {
  const run = async () => hashOf((await runPlan(createPlan({ seed: 6, seconds: 3, hosts: 2, journal: true }))).outcome);
  assert.equal(await run(), await run());
});

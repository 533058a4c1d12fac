// Checks Raft's safety properties on 10,000 random schedules, and that the checker detects violations.
import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { checkPinnedSeed } from "../check-pinned-seed.ts";
import { type Mutation, Simulation } from "./index.ts";

const actions = 300;
const schedulesPerTest = 1000;
/** Seed of the first schedule. `npm run suite -- properties` overrides it with other seeds. */
const start = fc.readConfigureGlobal()?.seed ?? 1;

/** Runs one schedule. An error names the seed, which is enough to reproduce it. */
function runSeed(seed: number): ReturnType<Simulation["run"]> {
  const simulation = new Simulation({ seed });
  try {
    const result = simulation.run(actions);
    // Checking recovery takes longer than the schedule itself, so it is done only for every tenth seed.
    if (seed % 10 === 0) assert.ok(simulation.recovers(100), "the group does not recover when all faults end");
    return result;
  } catch (error) {
    throw new Error(`seed ${seed}`, { cause: error });
  }
}

for (let first = start; first < start + 10_000; first += schedulesPerTest) {
  const last = first + schedulesPerTest - 1;
  test(`the random schedules with seeds ${first} to ${last} keep every safety property, and make progress`, () => {
    const sum = { applied: 0, leaders: 0, reads: 0, memberships: 0, crashes: 0 };
    for (let seed = first; seed <= last; seed++) {
      const result = runSeed(seed);
      for (const key of Object.keys(sum) as (keyof typeof sum)[]) sum[key] += result[key];
    }
    assert.ok(sum.applied > 4 * schedulesPerTest, `${sum.applied} entries applied`);
    assert.ok(sum.leaders > schedulesPerTest, `${sum.leaders} leaders elected`);
    assert.ok(sum.memberships > schedulesPerTest, `${sum.memberships} membership changes`);
    assert.ok(sum.crashes > schedulesPerTest, `${sum.crashes} crashes`);
    assert.ok(sum.reads > schedulesPerTest / 4, `${sum.reads} reads answered`);
  });
}

const mutants: readonly { title: string; mutation: Mutation; seed: number; alarm: RegExp }[] = [
  {
    title: "the checker detects an election safety violation if votes are not persisted",
    mutation: "forget-vote",
    seed: 11,
    alarm: /election safety/,
  },
  {
    title: "the checker detects an election safety or log matching violation if terms are not persisted",
    mutation: "forget-term",
    seed: 1,
    alarm: /election safety|log matching/,
  },
  {
    title: "the checker detects lost entries if acknowledged entries are not persisted",
    mutation: "forget-entries",
    seed: 4,
    alarm: /entries were lost|leader completeness|state machine safety/,
  },
];

for (const { title, mutation, seed: pinned, alarm } of mutants) {
  const shows = (seed: number) => {
    try {
      new Simulation({ seed, mutation, restless: true }).run(actions);
      return false;
    } catch (error) {
      return alarm.test(String(error));
    }
  };
  test(title, (t) => checkPinnedSeed(t, { seed: pinned, seedsMax: 3000, shows }));
}

test("two simulations with the same seed produce the same result", () => {
  const run = () => new Simulation({ seed: 42 }).run(actions);
  assert.deepEqual(run(), run());
});

// Checks Raft's safety properties on random schedules with a witness, snapshots, membership changes and crashes before
// an fsync.
import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { checkPinnedSeed } from "../check-pinned-seed.ts";
import { Simulation } from "./index.ts";

const actions = 800;
const schedules = 500;
/** Seed of the first schedule. `npm run suite -- properties` overrides it with other seeds. */
const start = fc.readConfigureGlobal()?.seed ?? 1;

test("schedules with a witness keep every safety property, and use the witness", () => {
  let holds = 0;
  for (let seed = start; seed < start + schedules; seed++) {
    const simulation = new Simulation({ seed, witness: true });
    try {
      holds += simulation.run(actions).holds;
      if (seed % 10 === 0) assert.ok(simulation.recovers(100), "the group does not recover when all faults end");
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
  }
  assert.ok(holds > schedules, `${holds} holds`);
});

test("a rolled-back witness record violates safety, and the checker detects it", async (t) => {
  const alarm = /election safety|leader completeness|state machine safety|log matching|linearizable reads/;
  const shows = (seed: number) => {
    try {
      new Simulation({ seed, witness: true, mutation: "roll-back-witness" }).run(actions);
      return false;
    } catch (error) {
      return alarm.test(String(error));
    }
  };
  await checkPinnedSeed(t, { seed: 2, seedsMax: schedules, shows });
});

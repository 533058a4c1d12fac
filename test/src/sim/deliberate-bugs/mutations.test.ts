import assert from "node:assert/strict";
import { after, test } from "node:test";
import { checkPinnedSeed } from "@etcd-ts/raft/testing";
import { SimulationThread } from "../runner/simulation-thread.ts";
import { mutations } from "./mutations.ts";

/** The last seed to try when a pinned seed no longer exposes its bug. */
const seedsMax = 60;

const thread = new SimulationThread();
after(() => thread.stop());

for (const { name, hosts, seed: pinned, complaint } of mutations) {
  const shows = async (seed: number) => {
    const report = await thread.run({ plan: { seed, seconds: 15, hosts }, mutation: name });
    assert.ok(!report.isStuck, `seed ${seed}: ${report.complaints}`);
    return report.complaints.some((text) => complaint.test(text));
  };
  test(`the simulation detects a bug in which ${name}`, (t) => checkPinnedSeed(t, { seed: pinned, seedsMax, shows }));
}

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkPinnedSeed } from "@etcd-ts/raft/testing";
import { SimulationThread } from "../runner/simulation-thread.ts";
import { sourceBugs } from "./source-bugs.ts";

/** The last seed to try when a pinned seed no longer exposes its bug. */
const seedsMax = 100;

for (const bug of sourceBugs) {
  test(`an invariant check reports the bug ${bug.name}`, async (t) => {
    const thread = new SimulationThread({ patch: bug });
    t.after(() => thread.stop());

    const shows = async (seed: number) => {
      const report = await thread.run({ plan: { seed, seconds: bug.seconds ?? 10, hosts: bug.hosts } });
      return report.complaints.some((text) => bug.complaint.test(text));
    };
    await checkPinnedSeed(t, { seed: bug.seed, seedsMax, shows });
  });
}

test("a patch whose text is not in its module fails the run, instead of planting nothing", async (t) => {
  const thread = new SimulationThread({ patch: { ...sourceBugs[0]!, find: "no such text" } });
  t.after(() => thread.stop());

  await assert.rejects(thread.run({ plan: { seed: 1, seconds: 1, hosts: 1 } }), /"no such text" 0 times/);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Disk } from "@etcd-ts/server";
import type { Mutation } from "../../cluster/simulated-host.ts";
import { forwarding } from "../../host/forwarding.ts";
import { createPlan } from "./create-plan.ts";
import { hashOf, runPlan } from "./run-plan.ts";
import type { Plan, Step } from "./step.ts";

test("the same seed produces a byte-identical history", async () => {
  const options = { seed: 7, seconds: 10 };
  const first = await runPlan(createPlan(options));
  const second = await runPlan(createPlan(options));
  assert.ok(first.outcome.history.calls.length > 50);
  assert.equal(hashOf(first.outcome), hashOf(second.outcome));
});

test("clusters of 1 to 7 members keep their guarantees through crashes, power cuts, partitions, full and slow disks", async () => {
  for (let seed = 1; seed <= 15; seed++) {
    const { complaints } = await runPlan(createPlan({ seed, seconds: 20 }));
    assert.deepEqual(complaints, [], `npm run suite -- sim --seed ${seed} --seconds 20`);
  }
});

/** Returns a short schedule that ends with a forced start of a member that was cut off. */
function forcedPlan(): Plan {
  const { steps: all, ...plan } = createPlan({ seed: 1, seconds: 3, hosts: 3 });
  // Omit the authentication steps, because `--force-new-cluster` could lose users and roles too.
  const steps = all.filter(({ what: { kind } }) => !/^(auth|intrusion)/.test(kind));
  return { ...plan, steps: steps.slice(0, 30), forcedStart: { survivor: 1, how: "kill", cutMs: 1500, lastMs: 1 } };
}

test("--force-new-cluster loses some writes, but none that the survivor acknowledged and had time to persist", async () => {
  const { outcome, complaints } = await runPlan(forcedPlan());
  assert.deepEqual(complaints, []);
  assert.ok(outcome.forced!.lost > 0, "nothing was lost");
  assert.equal(outcome.forced!.later, 40, "the survivor serves, and the others with it");
});

test("the simulation detects a forced start that does not raise the revision", async () => {
  const losingRequest = (disk: Disk): Disk =>
    forwarding(disk, { stat: async (path) => (path.endsWith("revision-bump.json") ? undefined : disk.stat(path)) });
  const mutation: Mutation = { ports: (ports) => ({ ...ports, disk: losingRequest(ports.disk) }) };

  const { complaints } = await runPlan(forcedPlan(), { mutation });
  assert.match(complaints.join("\n"), /the v3 write of x\d+ reuses \d+ after a forced start/);
});

test("a single member that restarts before it acknowledges a MemberAdd still lists the new member, so that member can start", async () => {
  const plan = createPlan({ seed: 5044, seconds: 30 });
  // Crash at several points of the MemberAdd.
  for (let atMs = 3_100; atMs <= 3_900; atMs += 400) {
    const steps: Step[] = [
      { number: 1, atMs: 2_900, host: 0, what: { kind: "slowDisk", delayMs: 400, forMs: 2_000 } },
      { number: 2, atMs: 3_000, host: 1, what: { kind: "place", stays: true, asLearner: false } },
      { number: 3, atMs, host: 0, what: { kind: "crash", how: "kill", downMs: 100 } },
    ];
    const { complaints } = await runPlan({ ...plan, hosts: 2, durationMs: 5_000, steps });
    assert.deepEqual(complaints, [], `a crash at ${atMs} ms`);
  }
});

test("the operator adds a host again if the response to its removal was lost, and a lagging member still lists it", async () => {
  for (const seed of [251, 1056]) {
    const { complaints } = await runPlan(createPlan({ seed, seconds: 20 }));
    assert.deepEqual(complaints, [], `npm run suite -- sim --seed ${seed}`);
  }
});

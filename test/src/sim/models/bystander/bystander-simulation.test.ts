import assert from "node:assert/strict";
import { test } from "node:test";
import { type BystanderPlan, simulateBystanders } from "./bystander-simulation.ts";

test("during simulated disturbances, an uninvolved client keeps its lease and lock and misses no event, and probes pass", async () => {
  for (let seed = 1; seed <= 8; seed++)
    assert.equal(await simulateBystanders({ seed }), undefined, `npm run suite -- sim --bystander --seed ${seed}`);
});

/**
 * Bugs of past releases, each with a mutation that reintroduces it and the complaint that the simulation must raise.
 */
const mutants: readonly (Required<Omit<BystanderPlan, "witness">> & { name: string; complaint: RegExp })[] = [
  {
    name: "a large entry is applied in one step",
    seed: 1,
    disturbances: ["delete"],
    mutation: { member: ({ store }) => void Object.assign(store, { sliceKeys: 1_000_000 }) },
    complaint: /probe of member \d failed/,
  },
  {
    name: "renewals wait for a large entry",
    seed: 1,
    disturbances: ["revoke"],
    mutation: { member: ({ lessor }) => void Object.assign(lessor, { isShort: () => false }) },
    complaint: /no renewal was answered/,
  },
  {
    name: "a pause counts against a TTL",
    seed: 4,
    disturbances: ["longPause"],
    mutation: { member: ({ lessor }, { clock }) => void Object.assign(lessor.clock, { nowMs: () => clock.nowMs() }) },
    complaint: /is lost/,
  },
  {
    name: "a member that cannot apply keeps its watches",
    seed: 2,
    disturbances: ["hungDisk"],
    mutation: { member: ({ applyMonitor }) => void Object.assign(applyMonitor, { tick() {} }) },
    complaint: /the watch has 0 of 1 events/,
  },
  {
    name: "a proposal is lost with its leader",
    seed: 1,
    disturbances: ["longPause", "restart", "longPause", "restart"],
    mutation: {
      member: ({ log: { replicatedLog } }) => {
        const propose = replicatedLog.propose.bind(replicatedLog);
        replicatedLog.propose = (batch, term, submission) =>
          propose(batch, term, submission && { ...submission, repeat() {} });
      },
    },
    complaint: /a write to member \d failed/,
  },
];

for (const { name, complaint, mutation, ...plan } of mutants) {
  test(`the bystander simulation detects a bug in which ${name}`, async () => {
    assert.equal(await simulateBystanders(plan), undefined);
    assert.match(String(await simulateBystanders({ ...plan, mutation })), complaint);
  });
}

test("lease renewals fail over from a leader that is paused or whose disk hangs", async () => {
  for (const seed of [1, 2, 3])
    assert.equal(await simulateBystanders({ seed, disturbances: ["longPause", "hungDisk", "longPause"] }), undefined);
});

test("a leadership transfer fails no write, read or probe", async () => {
  for (const seed of [1, 2, 3])
    assert.equal(
      await simulateBystanders({ seed, disturbances: ["moveLeader", "moveLeader", "moveLeader"] }),
      undefined,
    );
});

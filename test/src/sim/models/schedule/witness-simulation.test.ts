import assert from "node:assert/strict";
import { test } from "node:test";
import type { Mutation } from "../../cluster/simulated-host.ts";
import { plainPut } from "../../faults/forced-start.ts";
import { simulateBystanders } from "../bystander/bystander-simulation.ts";
import { createPlan } from "./create-plan.ts";
import { runPlan } from "./run-plan.ts";
import type { Step } from "./step.ts";

test("two and four members with a witness keep their guarantees, and survive the loss of half of the members", async () => {
  // Together, the first 24 seeds cut every combination of the links between two members and the witness.
  for (let seed = 1; seed <= 24; seed++) {
    const { complaints } = await runPlan(createPlan({ seed, seconds: 6, witness: true }));
    assert.deepEqual(complaints, [], `npm run suite -- sim --witness --seed ${seed}`);
  }
});

test("a bystander keeps its lease, lock and events when half of the members or the witness fails", async () => {
  const disturbances = ["halfLoss", "witnessLoss", "restart", "hungDisk"] as const;
  for (const seed of [2, 3]) assert.equal(await simulateBystanders({ seed, witness: true, disturbances }), undefined);
});

test("a client is served in partitions that leave a quorum, and the simulation detects the outage if the witness hangs", async () => {
  const plan = { witness: true, disturbances: ["partition"] } as const;
  for (let seed = 1; seed <= 24; seed += 3) assert.equal(await simulateBystanders({ ...plan, seed }), undefined);
  // Seed 4 cuts only the link between the two members.
  const mutation: Mutation = {
    member: ({ cluster }, { clock }) =>
      void clock.setTimer(3_000, () => cluster.witness!.connect(() => new Promise(() => {}))),
  };
  assert.match(String(await simulateBystanders({ ...plan, seed: 4, mutation })), /no renewal was answered/);
});

test("the checks detect two committing leaders when the witness store ignores write conditions", async () => {
  const mutation: Mutation = {
    member: ({ cluster }) => cluster.witness!.connect(async (_, step) => step(new Uint8Array(0)) ?? new Uint8Array(0)),
  };
  const plan = { ...createPlan({ seed: 1, seconds: 6, witness: true }), preVote: true };
  const links = [
    [0, 1],
    [1, 0],
  ] as const;
  const cut: Step = { number: 0, atMs: 2_000, host: 0, what: { kind: "partition", links, forMs: 4_000 } };
  const putAt = (host: number): Step => ({ number: host + 1, atMs: 5_000, host, what: { ...plainPut, key: "a" } });
  const steps = [cut, putAt(0), putAt(1)];
  assert.deepEqual((await runPlan({ ...plan, steps })).complaints, []);
  assert.match(
    (await runPlan({ ...plan, steps }, { mutation })).complaints.join(),
    /lacks the committed entry|was committed twice/,
  );
});

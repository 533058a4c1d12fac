import assert from "node:assert/strict";
import { test } from "node:test";
import { type ProcedureName, simulateLife } from "./simulate-life.ts";

interface Life {
  readonly after: string;
  readonly script: readonly ProcedureName[];
  readonly isChart?: boolean;
  readonly size?: number;
  /** The advice that the operator must follow. Without it, the cluster must not wait. */
  readonly waitsFor?: string;
}

const lives: readonly Life[] = [
  { after: "a machine was replaced", script: ["replaceMachine"], size: 3 },
  { after: "a drill, a new key and a prune", script: ["practise", "changeKey", "prune"] },
  { after: "a move and a restore in place", script: ["move", "restoreToTime"] },
  { after: "a loss before the first snapshot", script: ["loseTwice"] },
  { after: "a boot without the volume", script: ["bootWithoutVolume"] },
  { after: "a boot of three members without their volumes", script: ["bootWithoutVolume"], size: 3 },
  {
    after: "writes without the volume",
    script: ["writeWithoutVolume"],
    waitsFor: "a choice between the volumes and the backup",
  },
  { after: "a move without set-default", script: ["moveAndForget", "prune"], waitsFor: "set-default" },
  { after: "a restore by the chart", script: ["restoreToTime"], isChart: true, waitsFor: "the removal of restore.url" },
  { after: "a promotion", script: ["promoteReplica"], waitsFor: "the removal of --replica-of" },
];

for (const { after, script, isChart = false, size = 1, waitsFor } of lives) {
  const outcome = waitsFor === undefined ? "restores itself" : `waits for ${waitsFor}`;

  test(`a cluster that loses every disk after ${after} ${outcome}`, async () => {
    const { complaints, counts } = await simulateLife(1, { script, beginning: { isChart, size } });

    assert.deepEqual(complaints, []);
    assert.deepEqual(
      Object.keys(counts).filter((name) => name.startsWith("waits for ")),
      waitsFor === undefined ? [] : [`waits for ${waitsFor}`],
    );
  });
}

test("a restore that lacks the key of a forgotten default says how to choose production's timeline", async () => {
  assert.deepEqual((await simulateLife(658)).complaints, []);
});

test("an image waits although only its log, and not yet its store, has the timeline", async () => {
  for (const seed of [183, 357]) assert.deepEqual((await simulateLife(seed)).complaints, [], `seed ${seed}`);
});

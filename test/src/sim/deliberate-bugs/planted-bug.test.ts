/**
 * Plants a bug in each phase of a member's lifecycle, and checks that the simulations report it. An `AssertionError` is
 * reported as soon as it is created. A `TypeError` is reported only if it propagates, so planting one also shows that
 * no excuse or `catch` in the simulation swallows the error.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkPinnedSeed } from "@etcd-ts/raft/testing";
import { AssertionError } from "@etcd-ts/server/testing";
import { plainPut } from "../faults/forced-start.ts";
import type { ProcessMutation } from "../host/process-mutation.ts";
import { runPlanWithBackup } from "../models/backup/backup-simulation.ts";
import { simulateOperator } from "../models/backup-operator/simulate-operator.ts";
import { simulateBystanders } from "../models/bystander/bystander-simulation.ts";
import { simulateJoining } from "../models/joining/simulate-joining.ts";
import { runJournalOperator } from "../models/journal-operator/journal-operator.ts";
import { simulateOperations } from "../models/operations/simulate-operations.ts";
import { simulateQuotas } from "../models/quotas/quota-simulation.ts";
import { createPlan, type PlanOptions } from "../models/schedule/create-plan.ts";
import { runPlan } from "../models/schedule/run-plan.ts";
import type { Plan, Step } from "../models/schedule/step.ts";
import { type Phase, plantBug, plantedMessage } from "./planted-bug.ts";

interface Run {
  readonly seed: number;
  readonly phase: Phase;
  readonly mutation: ProcessMutation;
}

interface TestedWorld {
  readonly name: string;
  /** The lifecycle phases in which a bug is planted in this simulation. */
  readonly phases: readonly Phase[];
  /** For each phase that seed 1 does not reach, the seed to use instead. */
  readonly pins?: Partial<Record<Phase, number>>;
  complaintsOf(run: Run): Promise<readonly (string | undefined)[]>;
}

const replacement = { kind: "place", stays: true, asLearner: true } as const;
const outage = { kind: "crash", how: "kill", downMs: 2_000 } as const;

/** The step that leads a member of the main simulation into each phase. */
const triggers: Record<Phase, Step["what"] | undefined> = {
  bootstrap: undefined,
  joining: replacement,
  "catch-up": replacement,
  restart: outage,
  replay: outage,
  serving: undefined,
  request: undefined,
  "snapshot transfer": replacement,
  "snapshot install": replacement,
  "full disk": { kind: "fullDisk", forMs: 1_500 },
  removal: replacement,
  shutdown: { kind: "crash", how: "stop", downMs: 0 },
};

/** Returns a short schedule of writes, with the step `trigger` in the middle. */
function planWith(trigger: Step["what"] | undefined, options: Omit<PlanOptions, "seconds">): Plan {
  const plan = createPlan({ seconds: 4, ...options });
  const steps: Step[] = Array.from({ length: 16 }, (_, number) => ({
    number,
    atMs: 2_000 + 50 * number,
    host: 0,
    what: { ...plainPut, key: "a", value: `v${number}` },
  }));
  if (trigger !== undefined) steps.push({ number: steps.length, atMs: 2_700, host: 1, what: trigger });

  // Avoid snapshots in the full-disk phase, because a snapshot would hit the full disk before the store does.
  const snapshotCount = trigger?.kind === "fullDisk" ? 1_000 : 5;
  return { ...plan, bootstrapMembers: plan.hosts, snapshotCount, endsEarly: true, steps };
}

function planFor(phase: Phase, options: Omit<PlanOptions, "seconds">): Plan {
  // The removal phase needs three hosts: with two, the operator stops the removed member before it learns of its
  // removal.
  return planWith(triggers[phase], { hosts: phase === "removal" ? 3 : 2, ...options });
}

async function complaintsOfPlan(plan: Plan, mutation: ProcessMutation): Promise<readonly string[]> {
  return (await runPlan(plan, { mutation })).complaints;
}

const allPhases = Object.keys(triggers) as Phase[];
const basics = ["bootstrap", "restart", "replay", "serving"] as const;
const joining = ["joining", "catch-up"] as const;
const snapshots = ["snapshot transfer", "snapshot install"] as const;

const worlds: readonly TestedWorld[] = [
  {
    name: "the main simulation",
    phases: allPhases,
    complaintsOf: ({ seed, phase, mutation }) => complaintsOfPlan(planFor(phase, { seed }), mutation),
  },
  {
    name: "the main simulation with a flipped bit",
    phases: ["restart"],
    complaintsOf: ({ seed, mutation }) =>
      complaintsOfPlan(planWith({ kind: "damage", asLearner: true }, { seed, hosts: 3 }), mutation),
  },
  {
    name: "the witness simulation",
    phases: allPhases,
    pins: { removal: 2 },
    complaintsOf: ({ seed, phase, mutation }) => complaintsOfPlan(planFor(phase, { seed, witness: true }), mutation),
  },
  {
    name: "the journal simulation",
    phases: [...basics, ...joining, "request", "snapshot install", "full disk", "shutdown"],
    pins: { serving: 2, joining: 2, "catch-up": 2, "snapshot install": 3, "full disk": 2 },
    // Double the seed to make it even, because odd seeds would add a long database failover.
    complaintsOf: ({ seed, phase, mutation }) =>
      complaintsOfPlan(planFor(phase, { seed: 2 * seed, journal: true }), mutation),
  },
  {
    name: "the backup simulation",
    phases: allPhases,
    complaintsOf: async ({ seed, phase, mutation }) =>
      (await runPlanWithBackup(planFor(phase, { seed }), mutation)).complaints,
  },
  {
    name: "the quota simulation",
    phases: [...basics, ...snapshots, "shutdown"],
    pins: { "snapshot transfer": 19, "snapshot install": 19, shutdown: 5 },
    complaintsOf: async ({ seed, mutation }) => (await simulateQuotas(seed, 1, mutation)).complaints,
  },
  {
    name: "the bystander simulation",
    phases: [...basics, "request", "shutdown"],
    pins: { shutdown: 2 },
    complaintsOf: async ({ seed, mutation }) => [
      await simulateBystanders({ seed, mutation, disturbances: ["restart"] }),
    ],
  },
  {
    name: "the bystander simulation with a witness",
    phases: snapshots,
    pins: { "snapshot transfer": 3, "snapshot install": 3 },
    complaintsOf: async ({ seed, mutation }) => [
      await simulateBystanders({ seed, mutation, witness: true, disturbances: ["halfLoss", "halfLoss"] }),
    ],
  },
  {
    name: "the journal's operator model",
    phases: [...basics, ...joining, "request", "snapshot install"],
    complaintsOf: async ({ seed, mutation }) => (await runJournalOperator(seed, mutation)).violations,
  },
  {
    name: "the backup's operator model",
    phases: [...basics, ...joining, "shutdown"],
    complaintsOf: async ({ seed, mutation }) =>
      (await simulateOperator(seed, { script: ["wait", "restart", "add a replica"], mutation })).complaints,
  },
  {
    name: "the joining model",
    phases: [...basics, ...joining, ...snapshots, "removal"],
    pins: { "snapshot transfer": 3, "snapshot install": 3, removal: 13 },
    complaintsOf: async ({ seed, mutation }) =>
      (await simulateJoining(seed, (world) => Object.assign(world, { mutation }))).complaints,
  },
  {
    name: "the operations model",
    phases: [...basics, ...joining, ...snapshots, "request", "removal", "shutdown"],
    pins: { removal: 2 },
    complaintsOf: async ({ seed, phase, mutation }) => {
      const features = { size: 3, joins: phase !== "removal" };
      const script = ["shutDown", "heal", "consultDoctor", "removeLiveMember"] as const;
      return (await simulateOperations(seed, { features, script, mutation })).complaints;
    },
  },
];

for (const world of worlds) {
  for (const phase of world.phases) {
    // Returns false if the planted bug did not fire, which means that the pinned seed is stale. If the bug fired but
    // was not reported, the test fails at once.
    const shows = async (seed: number) => {
      for (const errorClass of [AssertionError, TypeError]) {
        const mutation = plantBug(phase, errorClass);
        const complaints = await world.complaintsOf({ seed, phase, mutation });
        if (!mutation.hasFired()) return false;

        const isReported = complaints.some((text) => text?.includes(plantedMessage));
        assert.ok(isReported, `seed ${seed} hides a planted ${errorClass.name}: ${complaints[0]}`);
      }
      return true;
    };
    test(`${world.name} reports a bug planted in this phase: ${phase}`, (t) =>
      checkPinnedSeed(t, { seed: world.pins?.[phase] ?? 1, seedsMax: 25, shows }));
  }
}

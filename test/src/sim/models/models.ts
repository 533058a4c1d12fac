/** The table of models. Each runs the one host under the invariants, with its own topology, load, faults and checks. */
import { type ExcuseCounts, Excuses } from "../checks/excuses.ts";
import type { Mutation } from "../cluster/simulated-host.ts";
import { simulateBackup } from "./backup/backup-simulation.ts";
import { simulateOperator } from "./backup-operator/simulate-operator.ts";
import { simulateBystanders } from "./bystander/bystander-simulation.ts";
import { simulateCatchUp } from "./catch-up/simulate-catch-up.ts";
import { simulateJoining } from "./joining/simulate-joining.ts";
import { runJournalOperator } from "./journal-operator/journal-operator.ts";
import { runJournalService } from "./journal-operator/journal-service.ts";
import { simulateLife } from "./lives/simulate-life.ts";
import { simulateOperations } from "./operations/simulate-operations.ts";
import { simulateQuotas } from "./quotas/quota-simulation.ts";
import { playScenarios } from "./scenarios/play-scenarios.ts";
import { createPlan } from "./schedule/create-plan.ts";
import { hashOf, runPlan } from "./schedule/run-plan.ts";
import type { Plan } from "./schedule/step.ts";
import { simulateSlowness } from "./slowness/slowness-simulation.ts";

/** A seed, and the options of the command line that a model may take. */
export interface SeedOptions {
  readonly seed: number;
  readonly seconds?: number | undefined;
  readonly hosts?: number | undefined;
}

/** The result of one seed of any model. */
export interface SeedResult {
  /** The violations; empty if the seed passed. */
  readonly complaints: readonly string[];
  readonly excused?: ExcuseCounts;
  /** The number of times that something happened, by the name under which the summary prints it. */
  readonly counts?: Readonly<Record<string, number>>;
  /** The pairs of fault and state that occurred. */
  readonly pairs?: readonly string[];
}

type Print = ((line: string) => void) | undefined;

/** A row of the table. A model either draws a plan, which can be minimized, or decides its steps as it runs. */
export type Model = {
  readonly topology: string;
  readonly load: string;
  readonly faults: string;
  /** The checks in addition to the invariants. */
  readonly checks: string;
  readonly takes?: readonly ("seconds" | "hosts")[];
} & ({ plan(options: SeedOptions): Plan } | { run(options: SeedOptions, print: Print): Promise<SeedResult> });

const schedule = {
  load: "v3 and v2 requests, watches, leases and authentication",
  checks: "the clients' histories match the reference models",
  takes: ["seconds", "hosts"],
} as const;

const bystanders = {
  load: "clients that hold leases, locks and watches",
  checks: "no bystander loses a lease or an event",
};

/** The models, by the options that select them in alphabetical order. The default model has none. */
export const models: Readonly<Record<string, Model>> = {
  "": {
    ...schedule,
    topology: "1 to 7 members",
    faults: "a swarm, aimed faults and membership changes",
    plan: ({ seed, seconds = 20, hosts = 0 }) => createPlan({ seed, seconds, hosts }),
  },
  "--journal": {
    ...schedule,
    topology: "1 to 7 servers on a journal",
    faults: "a swarm, lost and late statements, and a lossy failover",
    plan: ({ seed, seconds = 20, hosts = 0 }) => createPlan({ seed, seconds, hosts, journal: true }),
  },
  "--witness": {
    ...schedule,
    topology: "2 or 4 members and a witness",
    faults: "a swarm, every set of cut links, and the loss of half the members",
    plan: ({ seed, seconds = 6, hosts = 0 }) => createPlan({ seed, seconds, hosts, witness: true }),
  },
  "--backup": {
    load: schedule.load,
    topology: "1 to 7 members with continuous backup",
    faults: "a swarm, and outages of the backup's destination",
    checks: "heartbeats are true, pruning keeps the retention window, and restores match the reference model",
    run: async ({ seed }) => {
      const { complaints, excused, restored, unrestorable } = await simulateBackup(seed, 20);
      return { complaints, excused, counts: { restored, unrestorable } };
    },
  },
  "--bystander": {
    ...bystanders,
    topology: "1 or 3 members, on Raft or a journal",
    faults: "one disturbance at a time",
    run: ({ seed }) => runBystanders({ seed, witness: false }),
  },
  "--bystander --witness": {
    ...bystanders,
    topology: "2 or 4 members and a witness",
    faults: "two disturbances and a partition",
    run: ({ seed }) => runBystanders({ seed, witness: true }),
  },
  "--slowness": {
    topology: "3 to 5 members",
    load: "writes, reads and renewals",
    faults: "slow disks or links, then a power failure",
    checks: "latency, elections and lease expiry",
    run: async ({ seed }) => ({ complaints: listOf(await simulateSlowness(seed)) }),
  },
  "--catch-up": {
    topology: "3 or 5 members with tiny WAL segments",
    load: "steady writes",
    faults: "followers that return with slow snapshots, and late or rare acknowledgements; a short disk",
    checks: "a follower that makes progress gets at most one snapshot, and the WAL keeps nothing for any other",
    run: ({ seed }, print) => simulateCatchUp(seed, print),
  },
  "--quotas": {
    topology: "3 or 5 members",
    load: "writes below nested prefix quotas",
    faults: "crashes and partitions",
    checks: "no quota is exceeded, and members count the same usage",
    takes: ["seconds"],
    run: async ({ seed, seconds = 30 }) => {
      const { complaints, excused, ...counts } = await simulateQuotas(seed, seconds);
      return { complaints, excused, counts };
    },
  },
  "--operator": {
    topology: "clusters and replicas that share a backup archive",
    load: "writes",
    faults: "clones, restores, promotions, changed keys and deleted objects",
    checks: "a healthy backup or replica is as recent as it reports",
    run: async ({ seed }, print) => {
      const { complaints, excused, actions, checked } = await simulateOperator(seed);
      for (const action of actions) print?.(action);
      return { complaints, excused, counts: checked };
    },
  },
  "--journal-operator": {
    topology: "servers and embedded servers on up to three databases",
    load: "writes and leases",
    faults: "cloned, swapped and rewound databases, and wiped servers",
    checks: "a ready server has every acknowledged write",
    run: async ({ seed }, print) => {
      const reports = [await runJournalOperator(seed), await runJournalService(seed)];
      const excuses = new Excuses();
      for (const { excused } of reports) excuses.add(excused);
      for (const step of reports.flatMap(({ steps }) => steps)) print?.(step);
      return { complaints: reports.flatMap(({ violations }) => violations), excused: excuses.counts };
    },
  },
  "--joining": {
    topology: "1 to 5 members with --join",
    load: "writes",
    faults: "kills, wiped disks, new addresses, partitions and duplicate names",
    checks: "one cluster forms, and keeps its quorum and its writes",
    run: async ({ seed }, print) => {
      const { actions, writes, ...verdict } = await simulateJoining(seed, (world) => Object.assign(world, { print }));
      return { ...verdict, counts: { "acknowledged writes": writes, ...actions } };
    },
  },
  "--operations": {
    topology: "2 to 5 machines with --join, a witness and a backup",
    load: "writes, and an operator who follows etcdctl doctor",
    faults: "accumulating incidents and operator mistakes",
    checks: "no unreported loss; doctor is right, and its advice repairs the cluster",
    run: ({ seed }, print) => simulateOperations(seed, { print }),
  },
  "--lives": {
    topology: "1 to 3 members with --bootstrap-from-backup, and their replicas, copies and successors",
    load: "writes, and an operator who follows the manual",
    faults: "five to ten procedures, one mistake at a time, and then the loss of every disk",
    checks: "the last uploaded write returns at a new revision; a wait has a choice, and its advice works",
    run: ({ seed }, print) => simulateLife(seed, { print }),
  },
  "--scenarios": {
    topology: "1 to 5 machines with --join, a witness or a backup",
    load: "the writes and commands of a script",
    faults: "scripted races of joining, recovery, the witness and the backup, with the seed's timing",
    checks: "each script reaches the outcome that it names",
    run: ({ seed }, print) => playScenarios(seed, print),
  },
};

/** Runs and checks the plan of a model. `print` receives the hash of everything that clients saw. */
export async function runSchedule(plan: Plan, mutation: Mutation | undefined, print: Print): Promise<SeedResult> {
  const { outcome, complaints } = await runPlan(plan, { mutation });
  print?.(`history ${hashOf(outcome)}`);

  const { history, excused, lives, events, pairs } = outcome;
  const responses = history.calls.filter(({ response }) => response !== undefined).length;
  return { complaints, excused, pairs, counts: { calls: history.calls.length, responses, starts: lives, events } };
}

async function runBystanders(plan: { seed: number; witness: boolean }): Promise<SeedResult> {
  const excuses = new Excuses();
  return { complaints: listOf(await simulateBystanders(plan, excuses)), excused: excuses.counts };
}

function listOf(complaint: string | undefined): string[] {
  return complaint === undefined ? [] : [complaint];
}

/**
 * `npm run suite -- sim --seed N [--seeds COUNT] [--seconds S] [--hosts M] [--all]`: runs schedules from seed N on. It
 * stops at the first failure, and prints the command that reproduces it and its minimized steps. With `--all` it
 * continues, and prints the first violation of each failing seed. With `--quotas` it runs the schedules of
 * `quota-simulation.ts` instead, and with `--journal` the members run on a journal in place of Raft. `--operator`,
 * `--journal-operator` and `--joining` run the operator models for backup, the journal and joining. `--operations` runs
 * the model that combines joining, the witness, backup, recovery and `doctor`. `--bystander` runs the schedules of
 * `bystander-simulation.ts`. `--witness` adds a witness to the bystander or the default schedules. `--witness-model`
 * runs the model check of `witness-model.ts`. `--coverage FILE` adds the code that the schedules reach to a file, and
 * lists what no run has reached. `--bug NAME` plants one of `source-bugs.ts`. `--slowness` runs the schedules of
 * `slowness-simulation.ts`.
 */

import { numberOption, parseOptions } from "../../harness/index.ts";
import { Excuses } from "../checks/excuses.ts";
import { sourceBugNamed } from "../deliberate-bugs/source-bugs.ts";
import type { SourcePatch } from "../deliberate-bugs/source-patch.ts";
import { runBackupOperatorSeeds } from "../models/backup-operator/run-backup-operator-seeds.ts";
import { runBystanderSeeds } from "../models/bystander/bystander-simulation.ts";
import { runJoiningSeeds } from "../models/joining/run-joining-seeds.ts";
import { runJournalOperatorSeeds } from "../models/journal-operator/journal-operator.ts";
import { runOperationsSeeds } from "../models/operations/run-operations-seeds.ts";
import { runQuotaSeeds } from "../models/quotas/quota-simulation.ts";
import { createPlan, type PlanOptions } from "../models/schedule/create-plan.ts";
import type { Plan } from "../models/schedule/step.ts";
import { runSlownessSeeds } from "../models/slowness/slowness-simulation.ts";
import { checkWitnessModel } from "../models/spin/witness-model.ts";
import { runSeeds } from "./run-seeds.ts";
import { describeStep, shrink } from "./shrink.ts";
import { type Report, SimulationThread } from "./simulation-thread.ts";
import { printUnreached } from "./unreached/print-unreached.ts";
import { ReachedCode } from "./unreached/reached-code.ts";

const schedulesPerLine = 100;
const shrinkRunsMax = 150;
const complaintsShown = 10;
const complaintLengthMax = 600;

/** Runs the command that the arguments select, and returns the exit code. */
export async function main(args: readonly string[], print: (line: string) => void): Promise<number> {
  const options = parseOptions(args, [
    "seed",
    "seeds",
    "seconds",
    "hosts",
    "all",
    "coverage",
    "bug",
    "quotas",
    "bystander",
    "slowness",
    "journal",
    "witness",
    "witness-model",
    "quick",
    "operator",
    "journal-operator",
    "joining",
    "operations",
  ]);
  const seed = numberOption(options, "seed", 1);
  const seeds = numberOption(options, "seeds", 1);
  const witness = options["witness"] === true;
  const seconds = numberOption(options, "seconds", witness ? 6 : 30);
  const hosts = numberOption(options, "hosts", 0);
  const journal = options["journal"] === true;
  if (options["bystander"] === true) return runBystanderSeeds({ seed, seeds, witness }, print);
  if (options["witness-model"] === true) return checkWitnessModel({ isQuick: options["quick"] === true }, print);
  if (options["slowness"] === true) return runSlownessSeeds({ seed, seeds }, print);
  if (options["quotas"] === true) return runQuotaSeeds({ seed, seeds, seconds }, print);
  if (options["operator"] === true) return runBackupOperatorSeeds({ seed, seeds }, print);
  if (options["operations"] === true) return runOperationsSeeds({ seed, seeds }, print);
  if (options["joining"] === true) return runJoiningSeeds({ seed, seeds }, print);
  if (options["journal-operator"] === true) return runJournalOperatorSeeds({ seed, seeds }, print);

  const plan = { seed, seconds, hosts, journal, witness };
  const { bug, coverage } = options;
  const patch = typeof bug === "string" ? sourceBugNamed(bug) : undefined;
  if (seeds === 1 && coverage === undefined) return runOne(plan, { patch, print });

  const reached = typeof coverage === "string" ? new ReachedCode(coverage) : undefined;
  const code = await runMany(plan, { seeds, goesOn: options["all"] === true, reached, patch, print });
  reached?.save();
  if (reached !== undefined) printUnreached(reached, print);
  return code;
}

interface Run {
  readonly patch: SourcePatch | undefined;
  readonly print: (line: string) => void;
}

interface ManyRuns extends Run {
  readonly seeds: number;
  /** Whether to continue after a failure. */
  readonly goesOn: boolean;
  readonly reached: ReachedCode | undefined;
}

async function runMany(plan: Required<PlanOptions>, run: ManyRuns): Promise<number> {
  const { seeds, goesOn, reached, patch, print } = run;
  const begunMs = performance.now();
  const totals = { schedules: 0, failed: 0, calls: 0, answered: 0, lives: 0, events: 0 };
  const excuses = new Excuses();

  const count = (seed: number, report: Report) => {
    totals.schedules++;
    excuses.add(report.excused);
    if (report.complaints.length > 0) {
      totals.failed++;
      if (!goesOn) return false;
      print(`seed ${seed} failed: ${report.complaints[0]!.slice(0, complaintLengthMax)}`);
    }
    for (const name of ["calls", "answered", "lives", "events"] as const) totals[name] += report[name];
    if (totals.schedules % schedulesPerLine === 0)
      print(`${totals.schedules - totals.failed} of ${totals.schedules} schedules passed`);
    return true;
  };
  const failed = await runSeeds({ ...plan, end: plan.seed + seeds }, count, { reached, patch });
  if (failed !== undefined) return runOne({ ...plan, seed: failed }, run);

  const tookSeconds = (performance.now() - begunMs) / 1000;
  print(
    `${seeds - totals.failed} of ${seeds} schedules of ${plan.seconds} s passed in ` +
      `${tookSeconds.toFixed(1)} s (${(seeds / tookSeconds).toFixed(1)} a second): ` +
      `${totals.calls} calls, ${totals.answered} answered, ${totals.lives} lives, ${totals.events} events`,
  );
  print(excuses.summary());
  return totals.failed === 0 ? 0 : 1;
}

async function runOne(options: PlanOptions, { patch, print }: Run): Promise<number> {
  const thread = new SimulationThread({ patch });
  try {
    const report = await thread.run({ plan: options, detailed: true });
    if (report.complaints.length > 0) return await fail(options, { report, thread, print });
    print(`seed ${options.seed} passed: history ${report.hash}`);
    print(`${report.calls} calls, ${report.lives} lives, ${report.events} events`);

    const excuses = new Excuses();
    excuses.add(report.excused);
    print(excuses.summary());
    return 0;
  } finally {
    await thread.stop();
  }
}

interface Failure {
  readonly report: Report;
  readonly thread: SimulationThread;
  readonly print: (line: string) => void;
}

async function fail(options: PlanOptions, { report, thread, print }: Failure): Promise<number> {
  const { seed, seconds, hosts, journal, witness } = options;
  print(`seed ${seed} failed: ${report.isStuck ? "it has no end" : `history ${report.hash}`}`);
  printComplaints(report.complaints, print);
  print(
    `repeat with: npm run suite -- sim --seed ${seed} --seconds ${seconds} --hosts ` +
      `${hosts}${journal === true ? " --journal" : ""}${witness === true ? " --witness" : ""}`,
  );
  // Do not shrink a schedule that hangs, because every rerun would take the full timeout again.
  if (report.isStuck) return 1;
  const isFailing = async (plan: Plan) => (await thread.run({ plan })).complaints.length > 0;
  const short = await shrink(createPlan(options), isFailing, shrinkRunsMax);
  print(`it still fails with these ${short.steps.length} steps:`);
  for (const step of short.steps) print(describeStep(step));
  printComplaints((await thread.run({ plan: short, detailed: true })).complaints, print);
  return 1;
}

function printComplaints(complaints: readonly string[], print: (line: string) => void): void {
  for (const complaint of complaints.slice(0, complaintsShown)) print(`- ${complaint.slice(0, complaintLengthMax)}`);
  if (complaints.length > complaintsShown) print(`- and ${complaints.length - complaintsShown} more`);
}

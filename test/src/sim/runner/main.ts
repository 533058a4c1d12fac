/** `npm run suite -- sim`: runs the seeds of a model, and prints a summary or the way to reproduce a failure. */

import { Excuses } from "../checks/excuses.ts";
import { missingPairs, seedsForAllPairs } from "../faults/pairs.ts";
import { models } from "../models/models.ts";
import { checkProduction } from "../models/production/check-production.ts";
import type { Plan } from "../models/schedule/step.ts";
import { checkWitnessModel } from "../models/spin/witness-model.ts";
import { type Command, commandLineOf, parseCommand, type SeedsCommand, usage } from "./parse-command.ts";
import { runSeeds } from "./run-seeds.ts";
import { describeStep, shrink } from "./shrink.ts";
import { type Report, SimulationThread } from "./simulation-thread.ts";
import { printUnreached } from "./unreached/print-unreached.ts";
import { ReachedCode } from "./unreached/reached-code.ts";

type Print = (line: string) => void;

const schedulesPerLine = 100;
const shrinkRunsMax = 150;
const complaintsShown = 10;
const complaintLengthMax = 600;

/** Runs the command that the arguments select. Returns the exit code: 1 for a violation, and 2 for bad arguments. */
export async function main(args: readonly string[], print: Print): Promise<number> {
  let command: Command;
  try {
    command = parseCommand(args);
  } catch (error) {
    print(`${(error as Error).message}; see --help`);
    return 2;
  }

  if (command.kind === "spin") return checkWitnessModel(command, print);
  if (command.kind === "production") return checkProduction(command, print);
  if (command.kind === "seeds") return (await runModel(command, print)) ? 0 : 1;
  print(usage());
  return 0;
}

/** Runs the seeds of a command, and returns whether all is well. */
async function runModel(command: SeedsCommand, print: Print): Promise<boolean> {
  const { model, seed: first, seeds, seconds, hosts, threads, goesOn, bug: patch, coverage } = command;
  const reached = coverage === undefined ? undefined : new ReachedCode(coverage);
  const reports: Report[] = [];
  const begunMs = performance.now();

  const onReport = (seed: number, report: Report) => {
    reports.push(report);
    for (const line of report.log) print(line);
    if (reports.length % schedulesPerLine === 0 && reports.length < seeds) print(tallyOf(reports));
    if (report.complaints.length === 0) return true;

    print(`seed ${seed} failed; repeat with: ${commandLineOf({ ...command, seed })}`);
    printComplaints(goesOn && seeds > 1 ? report.complaints.slice(0, 1) : report.complaints, print);
    return goesOn;
  };
  const range = { model, seed: first, end: first + seeds, seconds, hosts, detailed: seeds === 1 };
  const failed = await runSeeds(range, onReport, { threads, reached, patch });
  reached?.save();

  if (failed !== undefined) {
    // Do not minimize a schedule that hangs, because every rerun would take the full timeout again.
    if (!reports.at(-1)!.isStuck) await printMinimized({ ...command, seed: failed }, print);
    return false;
  }

  printSummary(reports, (performance.now() - begunMs) / 1000, print);
  if (reached !== undefined) printUnreached(reached, print);
  return checkPairs(command, reports, print) && reports.every(({ complaints }) => complaints.length === 0);
}

function tallyOf(reports: readonly Report[]): string {
  return `${reports.filter(({ complaints }) => complaints.length === 0).length} of ${reports.length} schedules passed`;
}

function printSummary(reports: readonly Report[], tookSeconds: number, print: Print): void {
  const totals = new Map<string, number>();
  const excuses = new Excuses();
  for (const { counts = {}, excused = {} } of reports) {
    for (const [name, count] of Object.entries(counts)) totals.set(name, (totals.get(name) ?? 0) + count);
    excuses.add(excused);
  }

  const counted = [...totals].map(([name, count]) => `${count} ${name}`);
  print([`${tallyOf(reports)} in ${tookSeconds.toFixed(1)} s`, ...counted].join(", "));
  print(excuses.summary());
}

/** Prints the pairs of fault and state that the default model has missed. Returns false if the run had to have them. */
function checkPairs({ model, seeds, seconds, hosts }: SeedsCommand, reports: readonly Report[], print: Print): boolean {
  if (model !== "" || seeds === 1) return true;

  const missing = missingPairs(new Set(reports.flatMap(({ pairs = [] }) => pairs)));
  print(missing.length === 0 ? "every kind of fault has met every state" : missing.join("\n"));
  if (missing.length === 0 || seeds < seedsForAllPairs || seconds !== undefined || hosts) return true;

  print(`failed: every pair must occur within ${seedsForAllPairs} seeds; aim at these in faults/aim-plan.ts`);
  return false;
}

/** Prints the fewest steps with which a seed still fails, if its model has a plan. */
async function printMinimized(command: SeedsCommand, print: Print): Promise<void> {
  const model = models[command.model]!;
  if (!("plan" in model)) return;

  const thread = new SimulationThread({ patch: command.bug });
  try {
    const isFailing = async (plan: Plan) => (await thread.run({ plan })).complaints.length > 0;
    const short = await shrink(model.plan(command), isFailing, shrinkRunsMax);

    print(`it still fails with these ${short.steps.length} steps:`);
    for (const step of short.steps) print(describeStep(step));
    printComplaints((await thread.run({ plan: short, detailed: true })).complaints, print);
  } finally {
    await thread.stop();
  }
}

function printComplaints(complaints: readonly string[], print: Print): void {
  for (const complaint of complaints.slice(0, complaintsShown)) print(`- ${complaint.slice(0, complaintLengthMax)}`);
  if (complaints.length > complaintsShown) print(`- and ${complaints.length - complaintsShown} more`);
}

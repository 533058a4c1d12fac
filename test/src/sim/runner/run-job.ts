/** Runs a schedule inside the worker of a `SimulationThread`, and condenses its result. */

import { endless, mutations } from "../deliberate-bugs/mutations.ts";
import { createPlan } from "../models/schedule/create-plan.ts";
import { hashOf, runPlan, type Verdict } from "../models/schedule/run-plan.ts";
import type { Pulse } from "./pulse.ts";
import type { Job, Report } from "./simulation-thread.ts";

const stackTraceLimit = 10;

/** Runs a job, and signals each of its events to `pulse`. */
export async function runJob({ plan, mutation: name, detailed = false }: Job, pulse: Pulse): Promise<Report> {
  // Capture stack traces only in a `detailed` job, which is for debugging. In other runs they would slow down thousands
  // of expected errors.
  Error.stackTraceLimit = detailed ? stackTraceLimit : 0;
  const mutation = [...mutations, endless].find((each) => each.name === name);
  if (name !== undefined && mutation === undefined) throw new Error(`there is no mutation by the name ${name}`);
  const verdict = await runPlan("steps" in plan ? plan : createPlan(plan), { mutation, pulse });
  return reportOf(verdict, detailed);
}

function reportOf({ outcome, complaints }: Verdict, detailed: boolean): Report {
  const { calls } = outcome.history;
  return {
    complaints,
    excused: outcome.excused,
    isStuck: false,
    hash: detailed ? hashOf(outcome) : "",
    calls: calls.length,
    answered: calls.filter(({ response }) => response !== undefined).length,
    lives: outcome.lives,
    events: outcome.events,
  };
}

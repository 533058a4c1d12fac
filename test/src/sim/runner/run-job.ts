/** Runs one seed of a model inside the worker of a `SimulationThread`. */
import { World } from "../cluster/world.ts";
import { endless, mutations } from "../deliberate-bugs/mutations.ts";
import { models, runSchedule, type SeedResult } from "../models/models.ts";
import type { Pulse } from "./pulse.ts";
import type { Job, Report } from "./simulation-thread.ts";

const stackTraceLimit = 10;

/** Runs a job, and signals each of its events to `pulse`. */
export async function runJob(job: Job, pulse: Pulse): Promise<Report> {
  // Stack traces would slow down thousands of expected errors, so only a job for debugging has them.
  Error.stackTraceLimit = job.detailed ? stackTraceLimit : 0;
  World.onProgress = (nowMs) => pulse.beat(nowMs);

  const log: string[] = [];
  const result = await resultOf(job, job.detailed ? (line) => void log.push(line) : undefined);
  return { ...result, log, isStuck: false };
}

function resultOf(job: Job, print: ((line: string) => void) | undefined): Promise<SeedResult> {
  const { plan, mutation: name } = job;
  const model = models[job.model ?? ""]!;
  if ("run" in model) return model.run(plan, print);

  const mutation = [...mutations, endless].find((each) => each.name === name);
  if (name !== undefined && mutation === undefined) throw new Error(`there is no mutation by the name ${name}`);
  return runSchedule("steps" in plan ? plan : model.plan(plan), mutation, print);
}

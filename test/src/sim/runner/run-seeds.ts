/** Runs many schedules on one thread per CPU. Each schedule runs on a single thread. */

import { availableParallelism } from "node:os";
import type { SeedOptions } from "../models/models.ts";
import { type Job, type Report, SimulationThread, type ThreadOptions } from "./simulation-thread.ts";
import type { ReachedCode } from "./unreached/reached-code.ts";

/** A range of seeds from `seed` up to but not including `end`, and the settings that their schedules share. */
export interface SeedRange extends SeedOptions, Omit<Job, "plan"> {
  readonly end: number;
}

/** The number of threads (default: one per CPU), and their settings. */
export interface SeedThreads extends Omit<ThreadOptions, "measuresCoverage"> {
  readonly threads?: number | undefined;
  /** Receives the coverage of all schedules at the end. */
  readonly reached?: ReachedCode | undefined;
}

/**
 * Runs the schedules of a seed range, each thread taking the next unclaimed one. `tell` receives each result, and
 * returns whether to continue. Returns the seed for which `tell` returned false, or undefined if all seeds ran.
 */
export async function runSeeds(
  { seed: first, end, seconds, hosts, ...job }: SeedRange,
  tell: (seed: number, report: Report) => boolean,
  { threads = availableParallelism(), reached, ...options }: SeedThreads = {},
): Promise<number | undefined> {
  let next = first;
  let refused: number | undefined;
  const work = async (thread: SimulationThread): Promise<void> => {
    while (next < end && refused === undefined) {
      const seed = next++;
      const report = await thread.run({ ...job, plan: { seed, seconds, hosts } });
      if (refused === undefined && !tell(seed, report)) refused = seed;
    }
    reached?.add(await thread.coverage());
  };
  const createThread = () => new SimulationThread({ ...options, measuresCoverage: reached !== undefined });
  const all = Array.from({ length: Math.min(end - first, threads) }, createThread);
  try {
    await Promise.all(all.map(work));
  } finally {
    await Promise.all(all.map((thread) => thread.stop()));
  }
  return refused;
}

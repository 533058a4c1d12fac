/** Runs many schedules on one thread per CPU. Each schedule runs on a single thread. */
import { availableParallelism } from "node:os";
import { type Job, type Report, SimulationThread, type ThreadOptions } from "./simulation-thread.ts";
import type { ReachedCode } from "./unreached/reached-code.ts";

/** A range of seeds from `seed` up to but not including `end`, and the settings that their schedules share. */
export interface SeedRange {
  readonly seed: number;
  readonly end: number;
  readonly seconds: number;
  readonly hosts: number;
  /** Whether the log is replicated through a journal in a database instead of Raft. */
  readonly journal?: boolean;
  /** Whether the cluster has a witness. */
  readonly witness?: boolean;
  /** The name of a deliberate bug (mutation) to inject. */
  readonly mutation?: string;
}

/** The number of threads (default: one per CPU), and their settings. */
export interface SeedThreads extends Omit<ThreadOptions, "measuresCoverage"> {
  readonly threads?: number;
  /** Receives the coverage of all schedules at the end. */
  readonly reached?: ReachedCode | undefined;
}

/**
 * Runs the schedules of a seed range, each thread taking the next unclaimed one. `tell` receives each result, and
 * returns whether to continue. Returns the seed for which `tell` returned false, or undefined if all seeds ran.
 */
export async function runSeeds(
  { seed: first, end, ...rest }: SeedRange,
  tell: (seed: number, report: Report) => boolean,
  { threads = availableParallelism(), reached, ...options }: SeedThreads = {},
): Promise<number | undefined> {
  let next = first;
  let refused: number | undefined;
  const work = async (thread: SimulationThread): Promise<void> => {
    while (next < end && refused === undefined) {
      const seed = next++;
      const report = await thread.run(jobOf(seed, rest));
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

function jobOf(seed: number, { mutation, ...options }: Omit<SeedRange, "seed" | "end">): Job {
  return { plan: { seed, ...options }, ...(mutation === undefined ? {} : { mutation }) };
}

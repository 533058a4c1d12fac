/** The checks that `npm run suite -- journal chaos` runs. Each starts its own PostgreSQL servers. */
import { summaryOf } from "../outages.ts";
import { printResult, type RoundParts, runRound } from "../round.ts";
import { DatabaseArena, type Replication } from "./database-arena.ts";
import { castWith, journalEpisodes } from "./journal-cast.ts";
import { checkLossIsDetected, checkLossIsReported } from "./lost-tail.ts";

/** The seed, the faults to run (all if `only` is empty), and how often to run each. */
export interface JournalChaosOptions extends Pick<RoundParts, "seed" | "only" | "print"> {
  readonly times: number;
}

async function inArena(replication: Replication, run: (arena: DatabaseArena) => Promise<unknown>): Promise<void> {
  const arena = await DatabaseArena.start(replication);
  await run(arena).finally(() => arena.stop());
}

/** Runs one round of faults with a synchronous standby. Rejects if the checkers report a violation. */
export function survivesFaults({ times, ...options }: JournalChaosOptions): Promise<void> {
  return inArena("synchronous", async (arena) => {
    const cast = castWith(journalEpisodes(arena), times);
    const names = [...cast.episodes.keys()];
    const unknown = options.only.find((part) => !names.some((name) => name.includes(part)));
    if (unknown !== undefined) throw new Error(`--only ${unknown} matches none of: ${names.join(", ")}`);
    const result = await runRound({ ...options, arena, cast });
    printResult(result, options.print);
    if (result.complaints.length > 0)
      throw new Error(`${result.complaints.length} complaints with --seed ${options.seed}`);
    for (const line of summaryOf(result.measured)) options.print(line);
  });
}

/** Rejects unless the servers detect that an asynchronous standby has lost the last journal entries. */
export function detectsLoss(options: JournalChaosOptions): Promise<void> {
  return inArena("asynchronous", (arena) => checkLossIsDetected({ ...options, arena }));
}

/**
 * Tests the history checkers themselves: causes a data loss that no server can detect, and rejects unless the checkers
 * report it.
 */
export function checkersFail(options: JournalChaosOptions): Promise<void> {
  return inArena("asynchronous", (arena) => checkLossIsReported({ ...options, arena }));
}

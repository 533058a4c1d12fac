/** Runs seeds of the operator model for joining. */
import { Excuses } from "../../checks/excuses.ts";
import { simulateJoining } from "./simulate-joining.ts";

/**
 * Runs and checks a range of seeds, prints those that fail, and returns the exit code. A single seed also prints its
 * log.
 */
export async function runJoiningSeeds(
  { seed: first, seeds }: { readonly seed: number; readonly seeds: number },
  print: (line: string) => void,
): Promise<number> {
  // Turn off stack traces for speed: many requests end in an error, and capturing each stack is costly.
  if (seeds > 1) Error.stackTraceLimit = 0;
  const totals: Record<string, number> = { "acknowledged writes": 0 };
  const excuses = new Excuses();
  let failed = 0;
  for (let seed = first; seed < first + seeds; seed++) {
    const { complaints, actions, excused, writes } = await simulateJoining(seed, (world) => {
      if (seeds === 1) world.print = print;
    });
    excuses.add(excused);
    for (const [name, count] of Object.entries({ ...actions, "acknowledged writes": writes }))
      totals[name] = (totals[name] ?? 0) + count;
    if (complaints.length === 0) continue;
    failed++;
    print(`npm run suite -- sim --joining --seed ${seed} fails: ${complaints[0]}`);
  }
  const counts = Object.entries(totals).map(([name, count]) => `${count} ${name}`);
  print(`${seeds - failed} of ${seeds} schedules passed: ${counts.join(", ")}`);
  print(excuses.summary());
  return failed === 0 ? 0 : 1;
}

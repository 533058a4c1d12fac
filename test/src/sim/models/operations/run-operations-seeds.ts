/** Runs seeds of the operations model. */
import { Excuses } from "../../checks/excuses.ts";
import { simulateOperations } from "./simulate-operations.ts";

/**
 * Runs and checks a range of seeds, prints those that fail, and returns the exit code. A single seed also prints its
 * log.
 */
export async function runOperationsSeeds(
  { seed: first, seeds }: { readonly seed: number; readonly seeds: number },
  print: (line: string) => void,
): Promise<number> {
  // Turn off stack traces for speed: many requests end in an error, and capturing each stack is costly.
  if (seeds > 1) Error.stackTraceLimit = 0;

  const totals: Record<string, number> = {};
  const excuses = new Excuses();
  let failed = 0;
  for (let seed = first; seed < first + seeds; seed++) {
    const { complaints, counts, excused } = await simulateOperations(seed, { print: seeds === 1 ? print : undefined });
    excuses.add(excused);
    for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
    if (complaints.length === 0) continue;

    failed++;
    print(`npm run suite -- sim --operations --seed ${seed} fails: ${complaints[0]}`);
  }

  const counts = Object.entries(totals).map(([name, count]) => `${count} ${name}`);
  print(`${seeds - failed} of ${seeds} schedules passed: ${counts.join(", ")}`);
  print(excuses.summary());
  return failed === 0 ? 0 : 1;
}

/** Runs seeds of the operator model for backup and replicas. */
import { Excuses } from "../../checks/excuses.ts";
import { simulateOperator } from "./simulate-operator.ts";

/** Runs and checks a range of seeds, prints those that fail, and returns the exit code. */
export async function runBackupOperatorSeeds(
  { seed: first, seeds }: { readonly seed: number; readonly seeds: number },
  print: (line: string) => void,
): Promise<number> {
  // Turn off stack traces for speed: every poll for a heartbeat creates an error, and capturing its stack is costly.
  if (seeds > 1) Error.stackTraceLimit = 0;
  const totals = { failed: 0, backups: 0, replicas: 0 };
  const excuses = new Excuses();
  for (let seed = first; seed < first + seeds; seed++) {
    const { complaints, actions, excused, checked } = await simulateOperator(seed);
    excuses.add(excused);
    totals.backups += checked.backups;
    totals.replicas += checked.replicas;
    if (complaints.length === 0) continue;
    totals.failed++;
    print(`npm run suite -- sim --operator --seed ${seed} fails after ${actions.join(", ")}: ${complaints[0]}`);
  }
  print(
    `${seeds - totals.failed} of ${seeds} schedules passed: ` +
      `${totals.backups} green backups and ${totals.replicas} following replicas checked`,
  );
  print(excuses.summary());
  return totals.failed === 0 ? 0 : 1;
}

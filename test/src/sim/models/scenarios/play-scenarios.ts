/** The model that plays the scripted scenarios with other seeds than their tests do. */
import "./auto-compaction.ts";
import "./backup-mistakes.ts";
import "./backup-outage.ts";
import "./backup-points.ts";
import "./changed-witness.ts";
import "./diverged-backups.ts";
import "./doubtful-members.ts";
import "./doctor-advice.ts";
import "./drills.ts";
import "./empty-starts.ts";
import "./failing-steps.ts";
import "./fences.ts";
import "./first-starts.ts";
import "./generations.ts";
import "./grown-recovery.ts";
import "./identity.ts";
import "./overruling.ts";
import "./pending-fences.ts";
import "./replaced-histories.ts";
import "./request-files.ts";
import "./restored-machines.ts";
import "./reverts.ts";
import "./revisions.ts";
import "./separate-clusters.ts";
import "./skipped-records.ts";
import "./witness-recovery.ts";
import "./witness-store.ts";
import "./write-pause.ts";
import { declared, type Scenario } from "./scenario.ts";

/** The scenarios of all files, in the order of the imports. */
export const scenarios: readonly Scenario[] = declared;

/** The number of consecutive seeds that together play each scenario once. */
const seedsPerRound = 20;

/** Plays a seed's share of the scenarios, and returns a complaint for each that fails. */
export async function playScenarios(seed: number, print: ((line: string) => void) | undefined) {
  const share = scenarios.filter((_, at) => (at + seed) % seedsPerRound === 0);
  const complaints: string[] = [];

  for (const { title, play } of share) {
    print?.(title);
    await play(seed).catch((error: Error) => {
      print?.(error.stack ?? error.message);
      complaints.push(`${title}: ${error.message}`);
    });
  }
  return { complaints, counts: { scenarios: share.length } };
}

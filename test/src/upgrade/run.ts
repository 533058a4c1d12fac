/**
 * The upgrade suite: checks the working tree against every released commit. `--only WORD` runs the checks whose name contains the word.
 * `--sample` leaves out the flags, whose check starts every command.
 */
import { parseOptions, textOption } from "../harness/index.ts";
import { checkArchiveUpgrade } from "./archive-upgrade.ts";
import { checkDataDirectory } from "./data-directory.ts";
import { checkJournalUpgrade } from "./journal-upgrade.ts";
import { checkNodeUpdate } from "./node-update.ts";
import { checkExports, checkFlags, checkMetrics, checkRoutes } from "./public-surface.ts";
import { buildRelease, type Release, releasedCommits } from "./releases.ts";
import { checkRollingUpgrade } from "./rolling-upgrade.ts";

type Check = (release: Release) => Promise<string>;

const checks: Readonly<Record<string, Check>> = {
  "rolling upgrade": checkRollingUpgrade,
  "data directory after a graceful shutdown": (release) => checkDataDirectory(release, "SIGTERM"),
  "data directory after SIGKILL": (release) => checkDataDirectory(release, "SIGKILL"),
  exports: checkExports,
  flags: checkFlags,
  routes: checkRoutes,
  metrics: checkMetrics,
};
/** Checks of what only some releases have: a compile cache, continuous backup, replicas and the journal. */
const particularChecks: Readonly<Record<string, Record<string, Check>>> = {
  b838e57: { "compile cache of another Node release": checkNodeUpdate },
  "5e95a8c7": { "encrypted backup and replica": checkArchiveUpgrade, journal: checkJournalUpgrade },
};

/** Runs the suite and prints a line per check; returns the exit code. */
export async function main(args: readonly string[]): Promise<number> {
  const options = parseOptions(args, ["only", "sample"]);
  const only = textOption(options, "only", "");
  const outcomes: boolean[] = [];
  for (const released of releasedCommits) {
    for (const [name, check] of Object.entries({ ...checks, ...particularChecks[released.commit] })) {
      const title = `${released.commit} ${name}`;
      if (!title.includes(only)) continue;
      if ("sample" in options && check === checkFlags) continue;
      const release = await buildRelease(released);
      outcomes.push(await report(title, () => check(release)));
    }
  }
  if (outcomes.length === 0) console.error(`no check has "${only}" in its name`);
  return outcomes.length > 0 && outcomes.every(Boolean) ? 0 : 1;
}

async function report(title: string, check: () => Promise<string>): Promise<boolean> {
  const startedMs = performance.now();
  try {
    const summary = await check();
    console.log(`ok      ${title}: ${summary} (${((performance.now() - startedMs) / 1000).toFixed(1)} s)`);
    return true;
  } catch (error) {
    console.log(`FAILED  ${title}: ${error instanceof Error ? error.stack : String(error)}`);
    return false;
  }
}

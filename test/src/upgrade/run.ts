/**
 * The upgrade suite: checks the working tree against every released commit. `--build-only` only fills the cache of
 * releases. Every check is part of `--sample`, except those of waiting members.
 */
import { type Check, defineSuite, type Resources } from "../harness/index.ts";
import { checkArchiveUpgrade } from "./archive-upgrade.ts";
import { checkDataDirectory } from "./data-directory.ts";
import { checkExports } from "./exports.ts";
import { checkJoinUpgrade, checkThreadsUpgrade, checkUpgradeThrough, checkWitnessUpgrade } from "./feature-upgrades.ts";
import { checkFlags } from "./flags.ts";
import { checkEmbeddedDeploy, checkJournalUpgrade } from "./journal-upgrade.ts";
import { checkNodeUpdate, installOtherNode } from "./node-update.ts";
import { buildRelease, lastCommit, type Release, releasedCommits, upgraded } from "./releases.ts";
import { checkRollingUpgrade, rollThrough } from "./rolling-upgrade.ts";
import { checkMetrics, checkRoutes } from "./served-surface.ts";
import { checkFencedUpgrade, checkWaitingUpgrade } from "./waiting-directories.ts";

type Commit = (typeof releasedCommits)[number]["commit"];

/** A check that runs once for each release from `since` to `until`. Default: all releases. */
interface ReleaseCheck extends Omit<Check, "run"> {
  readonly since?: Commit;
  readonly until?: Commit;
  run(release: Release, resources: Resources): Promise<string>;
}

/** The checks to run against each release. Long ones come early, so that the short ones run concurrently with them. */
const releaseChecks: readonly ReleaseCheck[] = [
  // The next two checks are exclusive because they load whole releases into this process, which would stall the clients
  // of other checks.
  { name: "exports", since: lastCommit, isExclusive: true, run: checkExports },
  { name: "flags", since: lastCommit, isExclusive: true, run: checkFlags },
  { name: "cluster", run: (release) => checkRollingUpgrade(release) },
  {
    name: "rollback",
    since: lastCommit,
    run: (release) => checkRollingUpgrade(release, { upgrade: (stage) => rollThrough(stage, [upgraded, release]) }),
  },
  { name: "waiting members", since: "c80cd9f1", isInSample: false, run: checkWaitingUpgrade },
  { name: "fenced members", since: "c80cd9f1", isInSample: false, run: checkFencedUpgrade },
  { name: "members with --join", since: "0a243e62", run: checkJoinUpgrade },
  { name: "two members and a witness", since: "0a243e62", run: checkWitnessUpgrade },
  {
    name: "through the last release",
    since: "e91f2b55",
    until: "e91f2b55",
    run: async (release) => checkUpgradeThrough(release, await buildRelease(releasedCommits.at(-1)!)),
  },
  { name: "I/O threads", since: lastCommit, run: checkThreadsUpgrade },
  { name: "encrypted backup and replica", since: "5e95a8c7", run: checkArchiveUpgrade },
  { name: "journal", since: "5e95a8c7", run: checkJournalUpgrade },
  { name: "embedded journal", since: "e91f2b55", run: checkEmbeddedDeploy },
  { name: "data directory after a graceful shutdown", run: (release) => checkDataDirectory(release, "SIGTERM") },
  { name: "data directory after SIGKILL", run: (release) => checkDataDirectory(release, "SIGKILL") },
  { name: "compile cache of another Node release", since: "b838e57", until: "b838e57", run: checkNodeUpdate },
  { name: "routes", since: lastCommit, run: checkRoutes },
  { name: "metrics", since: lastCommit, run: checkMetrics },
];

/** Runs the suite and prints a line per check; returns the exit code. */
export const main = defineSuite({
  name: "upgrade",
  options: { "build-only": false },
  concurrency: 2,

  checks({ options, fixture }) {
    const releases = releasedCommits.map((one) => ({ commit: one.commit, build: fixture(() => buildRelease(one)) }));
    if (options["build-only"]) {
      const builds = releases.map(({ commit, build }) => ({ name: `${commit} build`, run: build }));
      return [...builds, { name: "another Node release", run: installOtherNode }];
    }

    const indexOf = (wanted: Commit) => releases.findIndex(({ commit }) => commit === wanted);
    return releaseChecks.flatMap(({ since, until, ...check }) =>
      releases.slice(since && indexOf(since), until && indexOf(until) + 1).map(({ commit, build }) => ({
        ...check,
        name: `${commit} ${check.name}`,
        run: async (resources: Resources) => check.run(await build(), resources),
      })),
    );
  },
});

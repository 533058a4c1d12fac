/**
 * Runs etcd-ts on platforms other than the build machine's, and the steps that publish a release. Needs Debian on
 * amd64, root and `micromamba`, and installs the rest. `--release FOLDER` uses the files of an earlier
 * `npm run release`.
 */
import { join } from "node:path";
import { type Check, defineSuite } from "../../harness/index.ts";
import { workingTree } from "../../upgrade/index.ts";
import { output } from "../deploy/index.ts";
import { checkArm64Failover } from "./arm64.ts";
import { checkNodeRelease } from "./node-releases.ts";
import { checkArchiveOnOldGlibc, checkPrebuiltOnOldGlibc } from "./old-glibc.ts";
import { checkPackageManager } from "./package-managers.ts";
import { checkPublishing } from "./publishing.ts";
import { unpackRelease } from "./release-files.ts";
import { checkUnderSystemd } from "./systemd.ts";
import { condaForge, debian } from "./tools.ts";

/** The newest release of each line, and one whose `checkServerIdentity` matches no IPv6 address. */
const nodeReleases = ["22", "24", "24.18.0"];
const packageManagers = ["npm@12", "pnpm@11", "pnpm@12"];
const timeoutMs = 30 * 60_000;

/** Runs the platforms suite, and returns the exit code. */
export const main = defineSuite({
  name: "platforms",
  options: { release: "" },
  checks: ({ options, fixture }) => {
    const release = fixture(({ dir }) => unpackRelease(dir, { given: options.release }));
    const checks: Check[] = [
      { name: "glibc 2.28: the archive", run: async ({ dir }) => checkArchiveOnOldGlibc(dir, await release()) },
      { name: "glibc 2.28: the error of an npm installation", run: ({ dir }) => checkPrebuiltOnOldGlibc(dir) },
      ...nodeReleases.map((node): Check => ({ name: `Node ${node}`, run: ({ dir }) => checkNodeRelease(dir, node) })),
      ...packageManagers.map(
        (name): Check => ({ name, run: async ({ dir }) => checkPackageManager(dir, name, await release()) }),
      ),
      { name: "arm64", run: async (resources) => checkArm64Failover(resources, await release()) },
      { name: "PostgreSQL 18", run: ({ dir }) => checkPostgres18(dir) },
      { name: "systemd", run: async ({ dir }) => checkUnderSystemd(dir, await release()) },
      { name: "publishing", run: async (resources) => checkPublishing(resources, await release()) },
    ];
    return checks.map((check) => ({ ...check, timeoutMs }));
  },
});

/** Runs the journal suite's checks of the database adapter on PostgreSQL 18, and returns their summary. */
async function checkPostgres18(dir: string): Promise<string> {
  await debian("pgbouncer");
  // PostgreSQL runs as `nobody`, who may be unable to read the cache.
  const prefix = await condaForge(["postgresql=18"], join(dir, "postgresql"));

  const suite = [process.execPath, join(workingTree, "scripts/run.mjs"), "suite", "journal", "checks"];
  const printed = await output([...suite, "--only=database"], { env: { ETCD_TS_POSTGRES: join(prefix, "bin") } });
  return printed.trim().split("\n").at(-1)!;
}

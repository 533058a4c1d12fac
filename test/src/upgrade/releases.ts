/**
 * Builds the released commits from the git history. Builds are cached in `$XDG_CACHE_HOME/etcd-ts/releases`, and use the working tree's
 * node_modules when its lock file has the same run-time dependencies.
 */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const runFile = promisify(execFile);
const buildTimeoutMs = 10 * 60_000;

/** The root of the working tree, found from this file's place in `test/dist/upgrade`. */
export const workingTree: string = fileURLToPath(new URL("../../..", import.meta.url)).replace(/\/$/, "");

/** Where builds and downloads are cached between runs. */
export const cacheDir: string = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "etcd-ts");

/** Every released commit, oldest first; add a row for each release. */
export const releasedCommits = [
  { commit: "0d187ec", hasAuth: false, isStoreMigrated: true },
  { commit: "b838e57", hasAuth: true, isStoreMigrated: true },
  { commit: "5e95a8c7", hasAuth: true, isStoreMigrated: false },
] as const;

/** A released commit that has been built. */
export interface Release {
  readonly commit: string;
  /** Whether it serves the v3 Auth service. */
  readonly hasAuth: boolean;
  /** Whether the working tree converts its store to a format that it cannot read. */
  readonly isStoreMigrated: boolean;
  /** The directory with its sources, `bin/` and build output. */
  readonly root: string;
}

interface LockedPackage {
  readonly version?: string;
  readonly dev?: boolean;
  readonly link?: boolean;
}

/** Returns the build of a released commit, from the cache if it is there. Rejects when the commit is not in the history. */
export async function buildRelease(released: Omit<Release, "root">): Promise<Release> {
  // The build links to the working tree's node_modules, and b838e57 crashes on a compile cache of another Node release.
  const lock = readFileSync(join(workingTree, "package-lock.json"));
  const key = createHash("sha256").update(workingTree).update(lock).update(process.version).digest("hex").slice(0, 12);
  const root = join(cacheDir, "releases", `${released.commit}-${key}`);
  const stamp = join(root, ".built");
  if (!existsSync(stamp)) {
    rmSync(root, { recursive: true, force: true });
    mkdirSync(root, { recursive: true });
    await extract(released.commit, root);
    await installDependencies(root);
    await compile(root);
    writeFileSync(stamp, "");
  }
  return { ...released, root };
}

async function extract(commit: string, root: string): Promise<void> {
  const archive = join(root, "source.tar");
  await runFile("git", ["archive", "--output", archive, commit], { cwd: workingTree }).catch((cause) => {
    throw new Error(`cannot read commit ${commit}; in a shallow clone run git fetch --unshallow`, { cause });
  });
  await runFile("tar", ["-xf", archive], { cwd: root });
  rmSync(archive);
}

async function installDependencies(root: string): Promise<void> {
  const current = lockedPackages(workingTree);
  const isShared = Object.entries(lockedPackages(root)).every(
    ([path, { version, dev, link }]) =>
      !path.includes("node_modules/") || dev === true || link === true || current[path]?.version === version,
  );
  if (!isShared) {
    await runFile("npm", ["ci", "--ignore-scripts", "--no-audit", "--no-fund"], { cwd: root, timeout: buildTimeoutMs });
    return;
  }
  const own = join(root, "node_modules/@etcd-ts");
  mkdirSync(own, { recursive: true });
  for (const name of readdirSync(join(workingTree, "node_modules"))) {
    if (name !== "@etcd-ts") symlinkSync(join(workingTree, "node_modules", name), join(root, "node_modules", name));
  }
  for (const name of readdirSync(join(root, "packages"))) symlinkSync(join(root, "packages", name), join(own, name));
}

function lockedPackages(root: string): Record<string, LockedPackage> {
  return JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8")).packages;
}

/** Runs the release's own build steps, without its type check and its test suites. */
async function compile(root: string): Promise<void> {
  const node = (...args: string[]) => runFile(process.execPath, args, { cwd: root, timeout: buildTimeoutMs });
  const projects = readdirSync(join(root, "packages")).map((name) => `packages/${name}`);
  await node(join(workingTree, "node_modules/typescript-native/bin/tsc"), "-b", "--noCheck", ...projects);
  const page = existsSync(join(root, "scripts/page.mjs")) ? '(await import("./scripts/page.mjs")).buildPage();' : "";
  await node("--input-type=module", "--eval", `${page} (await import("./scripts/bundle.mjs")).bundle();`);
}

/**
 * Builds the released commits from the git history. Builds are cached in `$XDG_CACHE_HOME/etcd-ts/releases`, and use
 * the working tree's node_modules when its lock file has the same run-time dependencies.
 */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import {
  cpSync,
  existsSync,
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const runFile = promisify(execFile);
const buildTimeoutMs = 10 * 60_000;

/** The root of the working tree, relative to this file's location in `test/dist/upgrade`. */
export const workingTree: string = fileURLToPath(new URL("../../..", import.meta.url)).replace(/\/$/, "");

/** The directory in which builds and downloads are cached between runs. */
export const cacheDir: string = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "etcd-ts");

/** The message of a known crash: the first two releases can exit with it after they have installed a snapshot. */
const knownCrash = "No transaction to renew";

/** Every released commit, oldest first; add a row for each release. */
export const releasedCommits = [
  { commit: "0d187ec", hasAuth: false, isStoreMigrated: true, knownCrash },
  { commit: "b838e57", hasAuth: true, isStoreMigrated: true, knownCrash },
  { commit: "5e95a8c7", hasAuth: true, isStoreMigrated: false },
  { commit: "0fb3d1fb", hasAuth: true, isStoreMigrated: false },
  { commit: "0a243e62", hasAuth: true, isStoreMigrated: false },
  { commit: "c80cd9f1", hasAuth: true, isStoreMigrated: false },
  { commit: "e91f2b55", hasAuth: true, isStoreMigrated: false },
  { commit: "44ee9d71", hasAuth: true, isStoreMigrated: false },
  { commit: "f77d90fa", hasAuth: true, isStoreMigrated: false },
  { commit: "be541740", hasAuth: true, isStoreMigrated: false },
] as const;

/** The only release beside which the working tree's build runs, and whose manual it keeps. */
export const lastCommit = releasedCommits.at(-1)!.commit;

/** A built source tree, from which members can be started. */
export interface Build {
  /** The directory with the build's sources, `bin/` and build output. */
  readonly root: string;
  /** The message of a crash that a later release has fixed. */
  readonly knownCrash?: string;
}

/** The working tree's build, which is the target of every upgrade. */
export const upgraded: Build = { root: workingTree };

/** A released commit that has been built. */
export interface Release extends Build {
  readonly commit: string;
  /** Whether the release serves the v3 Auth service. */
  readonly hasAuth: boolean;
  /** Whether the working tree's build converts this release's store to a format that the release cannot read. */
  readonly isStoreMigrated: boolean;
}

interface LockedPackage {
  readonly version?: string;
  readonly dev?: boolean;
  readonly link?: boolean;
}

/** Builds a released commit, or returns its cached build. Rejects if the commit is not in the git history. */
export async function buildRelease(released: Omit<Release, "root">): Promise<Release> {
  // Key the cache by lock file and Node version, because builds link to the working tree's node_modules, and release
  // b838e57 crashes on the compile cache of another Node version.
  const lock = readFileSync(join(workingTree, "package-lock.json"));
  const key = createHash("sha256").update(workingTree).update(lock).update(process.version).digest("hex").slice(0, 12);
  const root = join(cacheDir, "releases", `${released.commit}-${key}`);
  const stamp = join(root, ".built");
  if (!existsSync(stamp)) {
    rmSync(root, { recursive: true, force: true });
    mkdirSync(root, { recursive: true });
    await extract(released.commit, root);
    await installDependencies(root);
    await transpile(root);
    await bundle(root);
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

/** Gives the release the run-time dependencies of its lock file, and the build tools of the working tree. */
async function installDependencies(root: string): Promise<void> {
  const current = lockedPackages(workingTree);
  const isShared = Object.entries(lockedPackages(root)).every(
    ([path, { version, dev, link }]) =>
      !path.includes("node_modules/") || dev === true || link === true || current[path]?.version === version,
  );

  if (!isShared) {
    const args = ["ci", "--omit=dev", "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund"];
    await runFile("npm", args, { cwd: root, timeout: buildTimeoutMs });
  }

  linkMissing(join(root, "packages"), join(root, "node_modules/@etcd-ts"));
  linkMissing(join(workingTree, "node_modules"), join(root, "node_modules"));
}

/** Creates a symbolic link in `folder` for each entry of `source` that `folder` lacks. */
function linkMissing(source: string, folder: string): void {
  mkdirSync(folder, { recursive: true });
  for (const name of readdirSync(source)) {
    if (!existsSync(join(folder, name))) symlinkSync(join(source, name), join(folder, name));
  }
}

function lockedPackages(root: string): Record<string, LockedPackage> {
  return JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8")).packages;
}

/**
 * Transpiles a release to the same JavaScript as its own build emits. It leaves out tests, source maps and everything
 * that needs the type checker.
 */
async function transpile(root: string): Promise<void> {
  const project = {
    extends: "./tsconfig.base.json",
    include: ["packages/*/src"],
    exclude: ["**/*.test.ts", "**/testing", "packages/dashboard"],
    compilerOptions: {
      rootDir: "packages",
      outDir: "emitted",
      noCheck: true,
      noResolve: true,
      types: [],
      composite: false,
      declaration: false,
      declarationMap: false,
      sourceMap: false,
    },
  };
  writeFileSync(join(root, "tsconfig.json"), JSON.stringify(project));
  await runNode(root, [join(workingTree, "node_modules/typescript-native/bin/tsc")]);

  for (const name of readdirSync(join(root, "emitted"))) {
    const folder = join(root, "packages", name);
    renameSync(join(root, "emitted", name, "src"), join(folder, "dist"));

    // Only exported names are read from the declarations, so each source file can stand in for its declaration file.
    for (const file of readdirSync(join(folder, "dist"), { recursive: true, encoding: "utf8" })) {
      if (!file.endsWith(".js")) continue;
      const stem = file.slice(0, -".js".length);
      linkSync(join(folder, "src", `${stem}.ts`), join(folder, "dist", `${stem}.d.ts`));
    }
  }
}

/**
 * Builds `dist/` with the release's own scripts. The dashboard stays unbuilt, because that needs Vite, and no check
 * runs the page of a release.
 */
async function bundle(root: string): Promise<void> {
  const dashboard = join(root, "packages/dashboard");
  if (existsSync(dashboard)) {
    cpSync(join(dashboard, "index.html"), join(dashboard, "dist/page/index.html"));
    writeFileSync(join(dashboard, "dist/page-inputs.json"), "[]");
  }

  const folder = existsSync(join(root, "scripts/bundling")) ? "./scripts/bundling" : "./scripts";
  await runNode(root, ["--input-type=module", "--eval", `(await import("${folder}/bundle.mjs")).bundle();`]);
}

async function runNode(cwd: string, args: readonly string[]): Promise<void> {
  await runFile(process.execPath, args, { cwd, timeout: buildTimeoutMs });
}

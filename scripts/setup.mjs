// Makes a fresh clone runnable: installs the dependencies in package-lock.json, then compiles.
// Uses only Node's own modules, because it runs before anything is installed.
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { bundle } from "./bundling/bundle.mjs";
import { buildPage } from "./bundling/page.mjs";

/** The root of the repository. */
export const root = dirname(dirname(fileURLToPath(import.meta.url)));

/** Whether npm is a batch file here, and a signal cannot be sent. */
export const isWindows = process.platform === "win32";

/** The path of the TypeScript compiler, which is missing after `npm ci --omit=dev`. */
export const compiler = join(root, "node_modules/typescript-native/bin/tsc");

/** Node's arguments for tests, which fix the seed of the property tests. */
export const seeded = ["--import", pathToFileURL(join(root, "scripts/testing/property-seed.mjs")).href];

/** Runs a command with inherited output; if it fails, this process exits with the same code. */
export function run(command, args, options = {}) {
  const done = spawnSync(command, args, { cwd: root, stdio: "inherit", ...options });
  if (done.error) throw done.error;
  if (done.status !== 0) process.exit(done.status ?? 1);
}

/** Installs the locked dependencies of the package in `folder` when they are missing or differ from its lock file. */
export function install(folder = root) {
  const lock = join(folder, "package-lock.json");
  const stamp = join(folder, "node_modules", ".installed-lock");
  if (existsSync(stamp) && lockedDependencies(stamp) === lockedDependencies(lock)) return;

  const options = { cwd: folder, shell: isWindows };
  run("npm", ["ci", "--no-audit", "--no-fund", "--loglevel=error"], options);
  writeFileSync(stamp, readFileSync(lock));
}

/**
 * Returns the third-party packages of a lock file as one string. Unlike the whole file, that string does not change
 * when this project's own version does.
 */
function lockedDependencies(path) {
  const { packages } = JSON.parse(readFileSync(path, "utf8"));
  return JSON.stringify(Object.entries(packages).filter(([folder]) => folder.includes("node_modules/")));
}

/** Compiles every package and bundles them into `dist/`. The build is incremental. */
export function build() {
  run(process.execPath, [compiler, "-b"]);
  buildPage();
  bundle();

  const file = join(root, "dist/build.json");
  const text = `${JSON.stringify(describeBuild())}\n`;
  if (!existsSync(file) || readFileSync(file, "utf8") !== text) writeFileSync(file, text);
}

/**
 * Returns the version and commit of these sources. The commit ends in `-dirty` if tracked files have uncommitted
 * changes.
 */
export function describeBuild() {
  const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));

  // `git archive` writes the commit hash into commit.txt. npm installs from GitHub through such an archive, which has
  // no `.git`.
  const archived = readFileSync(join(root, "scripts/commit.txt"), "utf8").trim();
  if (/^[0-9a-f]+$/.test(archived)) return { version, commit: archived };

  const describe = ["describe", "--always", "--dirty", "--abbrev=40", "--exclude=*"];
  const described =
    existsSync(join(root, ".git")) && spawnSync("git", describe, { cwd: root, encoding: "utf8" }).stdout?.trim();
  return { version, commit: described || "unknown" };
}

/** Returns the path of each compiled test file below the given `dist` folders, whether or not it is built yet. */
export function testFiles(folders) {
  const below = (folder) =>
    readdirSync(join(root, folder, "../src"), { recursive: true })
      .filter((name) => name.endsWith(".test.ts"))
      .map((name) => join(root, folder, name.replace(/ts$/, "js")));

  return folders.flatMap(below).sort();
}

/** Returns the TypeScript source of a compiled test file. */
export function sourceOf(compiled) {
  const inPackage = compiled.lastIndexOf(`${join("/", "dist", "/")}`);
  return `${compiled.slice(0, inPackage)}/src/${compiled.slice(inPackage + 6, -3)}.ts`;
}

/** Returns the folders that hold compiled tests. */
export function testFolders() {
  const packages = readdirSync(join(root, "packages")).map((name) => `packages/${name}/dist`);
  return [...packages, "bench/dist", "test/dist"];
}

/** Copies the build and instruments the copy, so that a long run is not affected by work in the repository. */
import {
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import { digest, isMutated, type Mutant } from "./mutant.ts";

/** An instrumented copy of the build. */
export interface FrozenBuild {
  readonly folder: string;
  readonly mutants: readonly Mutant[];
  /** The compiled test files, relative to `folder`. */
  readonly testFiles: readonly string[];
}

/** A repository whose packages and tests are compiled. */
export interface Repository {
  readonly root: string;
  /** The compiled test files that may catch a mutant, relative to `root`. */
  readonly testFiles: readonly string[];
}

const manifest = "build.json";

/** Returns the frozen build in a folder, or undefined if there is no complete one. */
export function openBuild(folder: string): FrozenBuild | undefined {
  if (!existsSync(join(folder, manifest))) return undefined;
  return { ...(JSON.parse(readFileSync(join(folder, manifest), "utf8")) as FrozenBuild), folder };
}

/** Returns the frozen copy of a repository's current build below `cache`, and creates it if necessary. */
export async function freezeBuild({ root, testFiles }: Repository, cache: string): Promise<FrozenBuild> {
  const paths = ["packages", "test"].flatMap((folder) => filesBelow(root, folder));
  const copied = paths.filter((path) => /\/package\.json$|\/dist\/.*\.js$|\/testdata\//.test(path));
  const fingerprint = digest(...copied.map((path) => digest(path, readFileSync(join(root, path), "latin1"))));
  const folder = join(cache, "builds", fingerprint);
  const existing = openBuild(folder);
  if (existing !== undefined) return existing;

  rmSync(folder, { recursive: true, force: true });
  for (const path of [...copied, "scripts/testing/property-seed.mjs"]) cpSync(join(root, path), join(folder, path));
  linkDependencies(root, folder);

  const registry = JSON.stringify(pathToFileURL(join(folder, "test/dist/repository/mutants/test-registry.js")));
  for (const path of testFiles) {
    const code = readFileSync(join(folder, path), "utf8");
    writeFileSync(join(folder, path), code.replace('from "node:test"', `from ${registry}`));
  }

  // The compiler takes a second to load, so a resumed run does without it.
  const { instrument, link } = await import("./instrument.ts");
  const mutants: Mutant[] = [];
  for (const path of paths.filter(isMutated)) {
    const instrumented = await instrument(path, readFileSync(join(root, path), "utf8"), cache);
    const first = mutants.length;
    writeFileSync(join(folder, compiledPathOf(path)), link(instrumented.code, first));
    for (const mutant of instrumented.mutants) mutants.push({ ...mutant, number: first + mutant.number });
  }

  writeFileSync(join(folder, manifest), JSON.stringify({ mutants, testFiles }));
  return { folder, mutants, testFiles };
}

/** Returns the path of the module that a source file is compiled to. */
export function compiledPathOf(source: string): string {
  return source.replace("/src/", "/dist/").replace(/\.ts$/, ".js");
}

function filesBelow(root: string, folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true })
    .filter(({ name }) => name !== "node_modules")
    .flatMap((entry) => (entry.isDirectory() ? filesBelow(root, `${folder}/${entry.name}`) : `${folder}/${entry.name}`))
    .sort();
}

/**
 * Shares the third-party packages with the repository. The links to the workspaces are relative, so they lead to the
 * copies.
 */
function linkDependencies(root: string, folder: string): void {
  const modules = join(root, "node_modules");
  const workspaces = readdirSync(join(modules, "@etcd-ts")).map((name) => join(modules, "@etcd-ts", name));
  const others = readdirSync(modules).flatMap((name) => (name === "@etcd-ts" ? [] : join(modules, name)));

  for (const path of [...workspaces, ...others]) {
    const copy = join(folder, relative(root, path));
    mkdirSync(dirname(copy), { recursive: true });
    symlinkSync(workspaces.includes(path) && lstatSync(path).isSymbolicLink() ? readlinkSync(path) : path, copy);
  }
}

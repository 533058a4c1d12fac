/**
 * Reads the repository for the tidy test: every source file below the workspaces, and every text file that may be
 * tracked. Folders of dependencies, build output and data are skipped by name, so no git command is needed and a
 * downloaded archive of the sources can be checked too.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseSource, type Source } from "./source.ts";

/** The root of the repository, relative to the compiled file's location in `test/dist/repository/tidy`. */
export const repositoryRoot = resolve(fileURLToPath(new URL("../../../..", import.meta.url)));

const ignoredFolders = new Set(["node_modules", "dist", ".git", "coverage"]);
const ignoredPaths = new Set(["cluster", "release"]);
const binaryEndings = /\.(png|jpg|ico|gz|node|woff2|wal|snap|db|bin)$/;

/** Returns the sorted paths of all files that git may track, relative to the root of the repository. */
export function trackedPaths(): string[] {
  const found: string[] = [];
  const walk = (folder: string): void => {
    for (const entry of readdirSync(join(repositoryRoot, folder), { withFileTypes: true })) {
      const path = folder === "" ? entry.name : `${folder}/${entry.name}`;
      if (entry.isDirectory()) {
        const isIgnored = ignoredFolders.has(entry.name) || ignoredPaths.has(path) || entry.name.endsWith(".etcd");
        if (!isIgnored) walk(path);
      } else if (entry.isFile() && !entry.name.endsWith(".tsbuildinfo") && path !== ".git") found.push(path);
    }
  };
  walk("");
  return found.sort();
}

/** Returns the text of a file, or undefined if its extension marks it as binary. */
export function readText(path: string): string | undefined {
  return binaryEndings.test(path) ? undefined : readFileSync(join(repositoryRoot, path), "utf8");
}

/** Reads and parses every TypeScript source file of the workspaces, and every script. */
export function readSources(): Source[] {
  const inScope = /^(packages\/[^/]+\/src|test\/src|bench\/src|scripts)\/.*\.(tsx?|mjs)$/;
  return trackedPaths()
    .filter((path) => inScope.test(path) && !path.includes("/testdata/"))
    .map((path) => parseSource(path, readFileSync(join(repositoryRoot, path), "utf8")));
}

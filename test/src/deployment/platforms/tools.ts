/** Installs what the suites on real platforms need, unless it is there already. Needs Debian, root and `micromamba`. */
import assert from "node:assert/strict";
import { existsSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { runProgram } from "../../harness/index.ts";
import { cacheDir } from "../../upgrade/index.ts";
import { output } from "../deploy/index.ts";

/** Installs the Debian packages that are missing. */
export async function debian(...packages: string[]): Promise<void> {
  assert.equal(process.getuid?.(), 0, "this check needs root");
  const { stdout } = await runProgram("dpkg-query", ["--status", ...packages]);
  if (stdout.match(/^Status: install ok installed$/gm)?.length === packages.length) return;

  await output(["apt-get", "update", "-qq"]);
  const env = { DEBIAN_FRONTEND: "noninteractive" };
  await output(["apt-get", "install", "--yes", "-qq", "--no-install-recommends", ...packages], { env });
}

/** Installs packages such as `postgresql=18` from conda-forge, by default into the cache. Returns their folder. */
export async function condaForge(packages: readonly string[], folder?: string): Promise<string> {
  const prefix = folder ?? join(cacheDir, "conda", packages.join("-").replaceAll("=", "-"));
  if (existsSync(join(prefix, "conda-meta/history"))) return prefix;

  await output(["micromamba", "create", "--yes", "--quiet", "--prefix", prefix, "-c", "conda-forge", ...packages]);
  return prefix;
}

/** Returns a cached root file system of Debian 12 with systemd, which stands in for base images. Do not modify it. */
export async function debianRoot(): Promise<string> {
  const folder = join(cacheDir, "rootfs-bookworm");
  if (existsSync(folder)) return folder;

  await debian("debootstrap");
  const partial = `${folder}.partial`;
  rmSync(partial, { recursive: true, force: true });
  await output(["debootstrap", "--variant=minbase", "--include=systemd", "bookworm", partial]);
  renameSync(partial, folder);
  return folder;
}

/** Installs npm packages into `folder` without running their scripts, and returns its `node_modules`. */
export async function npmPackages(folder: string, args: readonly string[]): Promise<string> {
  const options = ["--prefix", folder, "--no-save", "--no-audit", "--no-fund", "--ignore-scripts"];
  await output(["npm", "install", ...options, ...args], { cwd: folder });
  return join(folder, "node_modules");
}

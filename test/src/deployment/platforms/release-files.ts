/** Provides the files of a release, from `npm run release`. */
import { mkdirSync, readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { workingTree } from "../../upgrade/index.ts";
import { output } from "../deploy/index.ts";

/** The files of a release for this platform. */
export interface ReleaseFiles {
  /** The folder that `npm run release` has written. */
  readonly folder: string;
  /** The folder of the unpacked archive. */
  readonly unpacked: string;
  /** The tarball of the npm package `etcd-ts`. */
  readonly tarball: string;
}

/**
 * Unpacks the release in the folder `given` below `dir`. If `given` is empty, builds a release of the working tree
 * first, and with `isPrebuilt` one that has LMDB's prebuilt addon.
 */
export async function unpackRelease(
  dir: string,
  { given, isPrebuilt = false }: { readonly given: string; readonly isPrebuilt?: boolean },
): Promise<ReleaseFiles> {
  const folder = given === "" ? join(dir, "release") : resolve(given);
  const build = ["npm", "run", "release", "--", folder, ...(isPrebuilt ? ["--prebuilt"] : [])];
  if (given === "") await output(build, { cwd: workingTree });

  const fileLike = (pattern: RegExp) => join(folder, readdirSync(folder).find((file) => pattern.test(file))!);
  const unpacked = join(dir, "etcd-ts");
  mkdirSync(unpacked);
  await output(["tar", "-xzf", fileLike(/\.tar\.gz$/), "-C", unpacked, "--strip-components=1"]);
  return { folder, unpacked, tarball: fileLike(/^etcd-ts-\d.*\.tgz$/) };
}

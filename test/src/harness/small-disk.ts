/**
 * A small disk that can be filled. With permission to mount, it is a real tmpfs. Otherwise it is simulated by a
 * preloaded module, which intercepts the server's writes and free-space queries. That module cannot see the store's
 * native writes, but it does see the free-space check before each of them.
 */
import { spawnSync } from "node:child_process";
import { appendFileSync, mkdirSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { usedBytesBelow } from "./used-bytes.ts";

/** A location for a data directory, and the settings that a server needs to use it. */
export interface SmallDisk {
  readonly dir: string;
  /** The implementation of the disk, which is shown in test reports. */
  readonly kind: "tmpfs" | "simulated";
  /** Environment variables that a server needs in order to see this disk's limit. */
  readonly env: Readonly<Record<string, string>>;
  /** Fills the disk until at most `freeBytes` are free. A server may write to it meanwhile. */
  fill(freeBytes: number): void;
  /** Frees the space that `fill` took. */
  makeRoom(): void;
  /** Removes the disk and everything on it. */
  remove(): void;
}

/** A file that takes up the free space of its disk. */
export interface Ballast {
  freeBytes(): number;
  append(bytes: number): void;
}

const ballastStepBytes = 2 ** 20;

const mountPoints = new Set<string>();
// Unmount at exit. Otherwise a mount would outlive an interrupted run, and its temporary folder could not be removed.
process.on("exit", () => {
  for (const dir of mountPoints) unmount(dir);
});

/** Creates a small disk at a path that does not exist yet. */
export function makeSmallDisk(dir: string, sizeBytes: number): SmallDisk {
  mkdirSync(dir);
  const mounted = spawnSync("mount", ["-t", "tmpfs", "-o", `size=${sizeBytes}`, "tmpfs", dir]);
  return mounted.status === 0 ? realDisk(dir) : simulatedDisk(dir);
}

/**
 * Appends to the ballast until at most `freeBytes` are free. It measures the free space before each step, because a
 * running server changes it.
 */
export function growBallast(ballast: Ballast, freeBytes: number): void {
  try {
    for (let left = ballast.freeBytes(); left > freeBytes; left = ballast.freeBytes())
      ballast.append(Math.min(left - freeBytes, ballastStepBytes));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
  }
}

function realDisk(dir: string): SmallDisk {
  const path = `${dir}/ballast`;
  const ballast: Ballast = {
    freeBytes: () => {
      const { bavail, bsize } = statfsSync(dir);
      return bavail * bsize;
    },
    append: (bytes) => appendFileSync(path, new Uint8Array(bytes)),
  };
  const fill = (freeBytes: number): void => growBallast(ballast, freeBytes);
  const remove = (): void => {
    unmount(dir);
    rmSync(dir, { recursive: true, force: true });
  };

  mountPoints.add(dir);
  return { dir, kind: "tmpfs", env: {}, fill, makeRoom: () => rmSync(path, { force: true }), remove };
}

function unmount(dir: string): void {
  spawnSync("umount", ["-l", dir]);
  mountPoints.delete(dir);
}

function simulatedDisk(dir: string): SmallDisk {
  const limit = `${dir}.limit`;
  const shortage = new URL("./shortage.js", import.meta.url).href;
  const env = { NODE_OPTIONS: `--import=${shortage}`, SHORTAGE_DIR: dir, SHORTAGE_LIMIT: limit };
  const fill = (freeBytes: number): void => writeFileSync(limit, `${usedBytesBelow(dir) + freeBytes}`);
  const makeRoom = (): void => rmSync(limit, { force: true });
  const remove = (): void => {
    makeRoom();
    rmSync(dir, { recursive: true, force: true });
  };
  return { dir, kind: "simulated", env, fill, makeRoom, remove };
}

/**
 * A small disk that can be filled. With permission to mount, it is a real tmpfs. Otherwise it is simulated by a
 * preloaded module, which intercepts the server's writes and free-space queries. That module cannot see the store's
 * native writes, but it does see the free-space check before each of them.
 */
import { spawnSync } from "node:child_process";
import { mkdirSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { usedBytesBelow } from "./used-bytes.ts";

/** A location for a data directory, and the settings that a server needs to use it. */
export interface SmallDisk {
  readonly dir: string;
  /** The implementation of the disk, which is shown in test reports. */
  readonly kind: "tmpfs" | "simulated";
  /** Environment variables that a server needs in order to see this disk's limit. */
  readonly env: Readonly<Record<string, string>>;
  /** Fills the disk until only `freeBytes` are free. */
  fill(freeBytes: number): void;
  /** Frees the space that `fill` took. */
  makeRoom(): void;
  /** Removes the disk and everything on it. */
  remove(): void;
}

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

function realDisk(dir: string): SmallDisk {
  const ballast = `${dir}/ballast`;
  const fill = (freeBytes: number): void => {
    const { bavail, bsize } = statfsSync(dir);
    writeFileSync(ballast, new Uint8Array(Math.max(0, bavail * bsize - freeBytes)));
  };
  const remove = (): void => {
    unmount(dir);
    rmSync(dir, { recursive: true, force: true });
  };

  mountPoints.add(dir);
  return { dir, kind: "tmpfs", env: {}, fill, makeRoom: () => rmSync(ballast, { force: true }), remove };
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

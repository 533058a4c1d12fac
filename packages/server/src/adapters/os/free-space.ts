/** Free space on a file system, as available to an unprivileged process. */
import type { StatsFs } from "node:fs";
import { statfs } from "node:fs/promises";
import { promisify } from "node:util";
import { nativeLibrary } from "./native-libraries.ts";

const pageBytes = 4096;
type Statvfs = (path: string, result: BigUint64Array) => Promise<number>;
let statvfs: Statvfs | undefined;

/**
 * Returns the free bytes at `path`; infinity if the file system reports no size, as ramfs and an unlimited tmpfs do.
 */
export async function freeBytesAt(path: string): Promise<number> {
  const { blocks, bavail, bsize, frsize }: StatsFs & { readonly frsize?: number } = await statfs(path);
  if (blocks === 0) return Number.POSITIVE_INFINITY;

  // Linux counts blocks in `frsize`, which older releases of Node omit. A large `bsize` may be only the preferred size
  // of a transfer: virtiofs reports 1 MiB, and counts in 4 KiB.
  const isExact = bsize <= pageBytes || process.platform !== "linux";
  return bavail * (frsize ?? (isExact ? bsize : await fragmentBytesAt(path)));
}

async function fragmentBytesAt(path: string): Promise<number> {
  statvfs ??= promisify(
    nativeLibrary("koffi").load(null).func("int statvfs(const char *, _Out_ void *)").async,
  ) as Statvfs;

  // `f_frsize` is the second of the structure's 14 words.
  const words = new BigUint64Array(32);
  if ((await statvfs(path, words)) !== 0) throw new Error(`statvfs ${path} has failed`);
  return Number(words[1]);
}

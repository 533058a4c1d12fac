/** Free space on a file system, as available to an unprivileged process. */
import type { StatsFs } from "node:fs";
import { statfs } from "node:fs/promises";
import { system } from "./system.ts";

/**
 * Returns the free bytes at `path`; infinity if the file system reports no size, as ramfs and an unlimited tmpfs do.
 */
export async function freeBytesAt(path: string): Promise<number> {
  const { blocks, bavail, bsize, frsize }: StatsFs & { readonly frsize?: number } = await statfs(path);
  if (blocks === 0) return Number.POSITIVE_INFINITY;

  // Older releases of Node omit `frsize`.
  return bavail * (frsize ?? (await system.blockBytes?.(path, bsize)) ?? bsize);
}

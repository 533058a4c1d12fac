/** Free space on a file system, as available to an unprivileged process. */
import { statfs } from "node:fs/promises";

/**
 * Returns the free bytes at `path`; infinity if the file system reports no size, as ramfs and an unlimited tmpfs do.
 */
export async function freeBytesAt(path: string): Promise<number> {
  const { blocks, bavail, bsize } = await statfs(path);
  return blocks === 0 ? Number.POSITIVE_INFINITY : bavail * bsize;
}

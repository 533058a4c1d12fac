/** How much room a file system has left for an ordinary process. */
import { statfs } from "node:fs/promises";

/** Bytes left where `path` is; without end when the file system reports no size, as ramfs and a tmpfs without a limit do. */
export async function freeBytesAt(path: string): Promise<number> {
  const { blocks, bavail, bsize } = await statfs(path);
  return blocks === 0 ? Number.POSITIVE_INFINITY : bavail * bsize;
}

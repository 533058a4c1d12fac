/** Makes new directories durable: a name survives a power cut only once its parent is synced. */
import { dirname } from "node:path";
import { type Disk, DiskError, diskErrorCodes } from "../../ports/index.ts";

/** Syncs these directories and their ancestors, up to the root or the working directory. */
export async function syncUpward(disk: Disk, ...paths: string[]): Promise<void> {
  const sync = (path: string) =>
    disk.syncDirectory(path).catch((error) => {
      // Ignore a permission error: this process did not create a directory that it cannot open.
      if (!(error instanceof DiskError && error.code === diskErrorCodes.denied)) throw error;
    });
  await Promise.all([...new Set(paths.flatMap(withAncestors))].map(sync));
}

function withAncestors(path: string): string[] {
  return dirname(path) === path ? [path] : [path, ...withAncestors(dirname(path))];
}

/** Removes an unfinished file if the process ends before the file is complete. */

import { rmSync, statSync } from "node:fs";
import { onProcessEnd, systemPath } from "@etcd-ts/wire/node";

/**
 * Removes the file at `path` when the process exits or gets a signal to end, until the returned function is called. A
 * file that another process has put in its place stays.
 */
export function removeOnExit(path: string): () => void {
  const inode = () => statSync(systemPath(path), { throwIfNoEntry: false })?.ino;
  const ownInode = inode();

  return onProcessEnd(() => {
    if (inode() === ownInode) rmSync(systemPath(path), { force: true });
  });
}

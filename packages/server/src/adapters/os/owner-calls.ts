/**
 * The file system calls with which root works in the folders of another user. That user may have placed symbolic or
 * hard links there.
 *
 * The child process of `folder-process.ts` receives the source text of `createOwnerCalls`, so that function must refer
 * to nothing but its parameter and globals.
 */
import type * as NodeFs from "node:fs";

/** The calls that keep root's files usable for the owner of their folder. Paths are absolute. */
export interface OwnerCalls {
  /**
   * Gives a file or folder of root the owner and group of the folder that holds it. Leaves alone links, files with
   * several names, and anything in a folder of root or in a shared (sticky) one. Does nothing if the file system
   * refuses.
   */
  inheritOwner(path: string): Promise<void>;
  /**
   * Rejects if `path` or one of its ancestors is a symbolic link of a user other than root, to something that this user
   * does not own.
   */
  refuseForeignLinks(path: string): Promise<void>;
}

/** Returns an implementation of `OwnerCalls` that runs in the current process. */
export function createOwnerCalls({ promises: fs, constants, existsSync }: typeof NodeFs): OwnerCalls {
  const stickyBit = 0o1000;
  const descriptors = "/proc/self/fd";
  const parentOf = (path: string) => path.slice(0, path.lastIndexOf("/"));

  async function inheritOwner(path: string): Promise<void> {
    const folder = await fs.open(`${parentOf(path)}/`, constants.O_RDONLY | constants.O_DIRECTORY);
    try {
      const { uid, gid, mode } = await folder.stat();
      if (uid === 0 || (mode & stickyBit) !== 0) return;

      // On Linux, go through the open folder, because its owner can replace it with a link at any moment.
      const pinned = existsSync(descriptors) ? `${descriptors}/${folder.fd}${path.slice(path.lastIndexOf("/"))}` : path;
      const file = await fs.open(pinned, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
      try {
        const found = await file.stat();
        if (found.uid === 0 && (found.isDirectory() || found.nlink === 1)) await file.chown(uid, gid);
      } finally {
        await file.close();
      }
    } finally {
      await folder.close();
    }
  }

  return {
    inheritOwner: (path) => inheritOwner(path).catch(() => {}),

    async refuseForeignLinks(path) {
      for (let at = path; at !== ""; at = parentOf(at)) {
        const link = await fs.lstat(at).catch(() => undefined);
        if (link?.isSymbolicLink() !== true || link.uid === 0) continue;

        const target = await fs.stat(at).catch(() => undefined);
        if (target?.uid === link.uid) continue;
        throw new Error(
          `${at} is a symbolic link of user ${link.uid} to a file that this user does not own, ` +
            "so root does not follow it: remove the link, pass its target instead, or run the command as that user",
        );
      }
    },
  };
}

/**
 * Accesses snapshots and data directories on disk. It is in a separate folder, so that the `etcdctl` bundle excludes
 * the storage engine.
 */
import { existsSync } from "node:fs";
import { open, readFile, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { isAbsolute, join } from "node:path";
import { pathToFileURL } from "node:url";
import {
  backUpDirectory,
  cancelDirectoryRecovery,
  chooseInDirectory,
  defragmentDirectory,
  exportDirectory,
  guardingOwners,
  memberInConfig,
  rebuildDirectory,
  restoreDirectory,
  restoreKeys,
  restoreToJournal,
} from "@etcd-ts/server/node";
import { systemPath } from "@etcd-ts/wire/node";
import type { DataFile, DataFiles } from "../../ports/index.ts";
import { unzipped } from "../unpack/index.ts";
import { hashFile } from "./hash-file.ts";

const descriptors = new WeakMap<DataFile, number>();

/** Implements `DataFiles` on the local file system. */
export const nodeDataFiles: DataFiles = {
  async guardingOwners(directories, run) {
    // Node garbles the name of a working directory that is not UTF-8, and would resolve the paths to another one.
    if (!directories.every(isAbsolute) && !existsSync(process.cwd()))
      throw new Error("the working directory's name is not UTF-8: pass an absolute path through a symbolic link");
    return guardingOwners(directories, run);
  },

  async open(path) {
    // A snapshot is read in any order, and opening a pipe would wait for its writer.
    const stats = await stat(systemPath(path)).catch(() => undefined);
    if (stats?.isFIFO() || stats?.isSocket() || stats?.isCharacterDevice())
      throw new Error(`${path} is a pipe or a device: save its content to a regular file first`);

    const opened = await open(systemPath(path), "r");
    if ((await opened.stat()).isDirectory()) {
      await opened.close();
      throw new Error(
        `${path} is a folder, not a snapshot file. ` +
          `For the archive of a continuous backup, pass ${pathToFileURL(path).href}`,
      );
    }

    const handle = await unzipped(opened, path);
    const file: DataFile = {
      sizeBytes: async () => (await handle.stat()).size,
      read: async (into, position) => (await handle.read(into, 0, into.length, position)).bytesRead,
      close: () => handle.close(),
    };
    descriptors.set(file, handle.fd);
    return file;
  },

  sha256: (file, sizeBytes) => hashFile(descriptors.get(file)!, sizeBytes),

  restore: restoreDirectory,
  restoreKeys,
  restoreToJournal: ({ scratchDir = tmpdir(), ...rest }) => restoreToJournal({ scratchDir, ...rest }),
  defragment: defragmentDirectory,
  rebuild: rebuildDirectory,
  cancelRecovery: cancelDirectoryRecovery,
  readMemberConfig: async (path) => memberInConfig(path, await readFile(path)),
  chooseHistory: chooseInDirectory,
  exportStore: exportDirectory,
  backUp: backUpDirectory,

  hasStore: (dataDir) =>
    stat(join(dataDir, "member", "store")).then(
      (found) => found.isDirectory(),
      () => false,
    ),
};

/**
 * The real `Disk`, on `node:fs`. A directory entry becomes durable when its directory is fsynced. As in etcd, files and
 * directories are accessible only to their owner.
 */

import * as fs from "node:fs/promises";
import { dirname, resolve } from "node:path";
import {
  type DirectoryLock,
  type Disk,
  DiskError,
  type DiskFile,
  type DiskStat,
  diskErrorCodes,
  type OpenMode,
} from "../../ports/index.ts";
import { freeBytesAt } from "../system/free-space.ts";
import { renamePath, syncPath, system } from "../system/system.ts";
import { nodeDiskError } from "./node-disk-error.ts";
import { NodeDiskFile } from "./node-disk-file.ts";
import { noteCreated } from "./owner-guard.ts";

const fileMode = 0o600;
const directoryMode = 0o700;
const openFlags = { read: "r", write: "r+", create: "w+" } as const satisfies Record<OpenMode, string>;

/** Durability options of a `NodeDisk`. */
export interface NodeDiskOptions {
  /**
   * Whether to fsync. If false (`--unsafe-no-fsync`), every fsync is a no-op, so a machine crash can lose acknowledged
   * writes.
   */
  readonly syncs: boolean;
}

/** The local file system, accessed through `node:fs`. */
export class NodeDisk implements Disk {
  readonly #syncs: boolean;

  constructor({ syncs }: NodeDiskOptions = { syncs: true }) {
    this.#syncs = syncs;
  }

  async mkdir(path: string): Promise<void> {
    await attempt("mkdir", path, () => makeDirectories(resolve(path)));
  }

  async readdir(path: string): Promise<string[]> {
    return (await attempt("readdir", path, () => fs.readdir(path))).sort();
  }

  async stat(path: string): Promise<DiskStat | undefined> {
    try {
      const found = await attempt("stat", path, () => fs.stat(path));
      const kind = found.isDirectory() ? "directory" : "file";
      const isOpen = (found.mode & system.sharedModeBits) !== 0;
      return { kind, sizeBytes: found.size, ...(isOpen && { openMode: formatMode(kind, found.mode) }) };
    } catch (error) {
      if (error instanceof DiskError && error.code === diskErrorCodes.notFound) return undefined;
      throw error;
    }
  }

  rename(from: string, to: string): Promise<void> {
    return attempt("rename", from, () => renamePath(from, to));
  }

  remove(path: string): Promise<void> {
    return attempt("remove", path, () => fs.rm(path, { recursive: true, force: true }));
  }

  syncDirectory(path: string): Promise<void> {
    if (!this.#syncs) return Promise.resolve();
    return attempt("syncdir", path, () => syncPath(path));
  }

  async lockDirectory(path: string): Promise<DirectoryLock> {
    const name = `${path}/LOCK`;
    const mode = (await this.stat(name)) === undefined ? "create" : "write";
    const file = await this.open(name, mode);
    if (file.tryLock()) return { release: () => file.close() };
    await file.close();
    throw new DiskError(diskErrorCodes.locked, { operation: "lock", path: name });
  }

  freeBytes(path: string): Promise<number> {
    return attempt("statfs", path, () => freeBytesAt(path));
  }

  async open(path: string, mode: OpenMode): Promise<DiskFile> {
    const handle = await attempt("open", path, () => fs.open(path, openFlags[mode], fileMode));
    if (mode === "create") await noteCreated(path);
    return new NodeDiskFile(handle, { path, syncs: this.#syncs });
  }
}

function formatMode(kind: DiskStat["kind"], mode: number): string {
  const bits = [..."rwxrwxrwx"].map((letter, at) => ((mode >> (8 - at)) & 1 ? letter : "-"));
  return `${kind === "directory" ? "d" : "-"}${bits.join("")}`;
}

async function attempt<T>(operation: string, path: string, act: () => Promise<T>): Promise<T> {
  try {
    return await act();
  } catch (error) {
    throw nodeDiskError(error, { operation, path });
  }
}

/**
 * Creates a directory and its missing parents. Node's recursive mkdir is not used, because it loops forever if mkdir
 * returns ENOENT although the parent exists, as happens under /proc.
 */
async function makeDirectories(path: string): Promise<void> {
  if (await isDirectory(path)) return;
  const parent = dirname(path);
  if (parent !== path) await makeDirectories(parent);
  try {
    await fs.mkdir(path, { mode: directoryMode });
    await noteCreated(path);
  } catch (error) {
    // The directory may have been created concurrently.
    if (!(await isDirectory(path))) throw error;
  }
}

async function isDirectory(path: string): Promise<boolean> {
  return (await fs.stat(path).catch(() => undefined))?.isDirectory() ?? false;
}

/**
 * An object store in a folder. An object is written to a hidden temporary file, fsynced and renamed.
 *
 * Operations run one at a time. A hung network file system then blocks one thread of libuv's pool, and leaves the others to the WAL.
 */
import { randomBytes } from "node:crypto";
import * as fs from "node:fs/promises";
import { basename, dirname } from "node:path";
import type { FolderLocation } from "../../backup/archive/index.ts";
import { Semaphore } from "../../lib/semaphore.ts";
import { type ListOptions, type ObjectInfo, type ObjectStore, ObjectStoreError } from "../../ports/index.ts";
import { NodeDisk } from "../os/node-disk.ts";
import { TimedOperations } from "./timed-operations.ts";

const timeoutMs = 60_000;
/** Free space that backups leave on the file system of the data directory: room for several WAL segments. */
const reservedBytes = 512 * 1024 * 1024;
/** A temporary file of this age was left by a crash. */
const abandonedMs = 3_600_000;
const temporaryPattern = /^\..*\.tmp$/;
const ownerOnly = 0o600;
const setgidBit = 0o2000;

/** Stores objects as files with the mode of the location, whatever the umask. */
export class FolderStore implements ObjectStore {
  readonly url: string;
  readonly #root: string;
  readonly #mode: number;
  readonly #dataDir: string | undefined;
  readonly #disk = new NodeDisk();
  readonly #turns = new Semaphore({ runningMax: 1, waitingMax: 64, tooMany: () => new Error("it does not respond") });
  readonly #operations: TimedOperations;

  /** If the folder is on the same file system as `dataDir`, writes fail before that file system is full. */
  constructor({ url, path, mode }: FolderLocation, dataDir?: string) {
    this.url = url;
    this.#root = path;
    this.#mode = mode;
    this.#dataDir = dataDir;
    this.#operations = new TimedOperations({ url, timeoutMs });
  }

  put(name: string, bytes: Uint8Array): Promise<void> {
    return this.#run(`write ${name}`, async () => {
      const path = `${this.#root}/${name}`;
      const folder = dirname(path);
      await this.#makeFolder(folder);
      await this.#requireRoom(bytes.length);
      const temporary = `${folder}/.${basename(path)}.${randomBytes(4).toString("hex")}.tmp`;
      try {
        await writeFile(temporary, { bytes, mode: this.#mode });
        await fs.rename(temporary, path);
      } catch (error) {
        await fs.rm(temporary, { force: true }).catch(() => {});
        throw error;
      }
      await this.#disk.syncDirectory(folder);
    });
  }

  get(name: string): Promise<Uint8Array> {
    return this.#run(`read ${name}`, async () => {
      const bytes = await unlessMissing(fs.readFile(`${this.#root}/${name}`));
      if (bytes === undefined) throw new ObjectStoreError("missing", `object ${name} is missing`);
      return bytes;
    });
  }

  list(folder: string, options: ListOptions): Promise<ObjectInfo[]> {
    return this.#run(`list ${folder}`, async () => {
      const found: ObjectInfo[] = [];
      await this.#collect(folder, options, found);
      return found;
    });
  }

  folders(folder: string): Promise<string[]> {
    return this.#run(`list ${folder || "the folder"}`, async () => {
      const names = await this.#namesIn(folder);
      return names.flatMap((name) => (name.endsWith("/") ? [name.slice(0, -1)] : [])).sort();
    });
  }

  delete(name: string): Promise<void> {
    return this.#run(`delete ${name}`, async () => {
      await unlessMissing(fs.unlink(`${this.#root}/${name}`));
      for (let folder = dirname(name); folder !== "."; folder = dirname(folder)) {
        if (!(await this.#removeIfEmpty(folder))) return;
      }
    });
  }

  close(): void {
    this.#operations.close();
  }

  async #collect(folder: string, options: ListOptions, found: ObjectInfo[]): Promise<void> {
    const { startAfter = "", limit } = options;
    for (const entry of await this.#namesIn(folder)) {
      const name = folder + entry;
      if (found.length >= limit) return;
      if (entry.endsWith("/")) {
        if (name > startAfter || startAfter.startsWith(name)) await this.#collect(name, options, found);
      } else if (name > startAfter && !temporaryPattern.test(entry)) {
        const stat = await unlessMissing(fs.stat(`${this.#root}/${name}`));
        if (stat !== undefined) found.push({ name, sizeBytes: stat.size });
      }
    }
  }

  /** Returns the sorted names in a folder. Those of folders end in `/`, which makes them sort like the objects in them. */
  async #namesIn(folder: string): Promise<string[]> {
    const entries = (await unlessMissing(fs.readdir(`${this.#root}/${folder}`, { withFileTypes: true }))) ?? [];
    return entries.map((entry) => (entry.isDirectory() ? `${entry.name}/` : entry.name)).sort();
  }

  async #makeFolder(path: string): Promise<void> {
    if ((await unlessMissing(fs.stat(path))) !== undefined) return;
    await this.#makeFolder(dirname(path));
    try {
      await makeFolder(path, this.#mode);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    }
    await this.#disk.syncDirectory(dirname(path));
  }

  /** Removes a folder that holds nothing but abandoned temporary files, and returns whether it did. */
  async #removeIfEmpty(folder: string): Promise<boolean> {
    const names = await this.#namesIn(`${folder}/`);
    if (!names.every((name) => temporaryPattern.test(name))) return false;
    for (const path of names.map((name) => `${this.#root}/${folder}/${name}`)) {
      const stat = await unlessMissing(fs.stat(path));
      if (stat !== undefined && stat.mtimeMs < Date.now() - abandonedMs) await unlessMissing(fs.unlink(path));
    }
    return await fs.rmdir(`${this.#root}/${folder}`).then(
      () => true,
      () => false,
    );
  }

  async #requireRoom(sizeBytes: number): Promise<void> {
    if (this.#dataDir === undefined) return;
    const data = await unlessMissing(fs.stat(this.#dataDir));
    if (data?.dev !== (await fs.stat(this.#root)).dev) return;
    if ((await this.#disk.freeBytes(this.#root)) - sizeBytes >= reservedBytes) return;
    throw new Error("the folder shares a file system with the data directory, and less than 512 MiB are free");
  }

  /** Runs an operation in its turn. One that timed out keeps its turn until the system call returns. */
  #run<Result>(action: string, operation: () => Promise<Result>): Promise<Result> {
    return this.#operations.run(action, (signal) =>
      this.#turns.run(() => (signal.aborted ? Promise.reject(signal.reason) : operation())),
    );
  }
}

/** Writes and fsyncs a file with this mode, whatever the umask. */
export async function writeFile(path: string, { bytes, mode }: { bytes: Uint8Array; mode: number }): Promise<void> {
  await fs.writeFile(path, bytes, { mode, flush: true });
  if (mode !== ownerOnly) await fs.chmod(path, mode);
}

/** Creates a folder for files of this mode: whoever may read the files may enter it. */
export async function makeFolder(path: string, fileMode: number): Promise<void> {
  const mode = fileMode | ((fileMode & 0o444) >> 2);
  await fs.mkdir(path, { mode });
  // An inherited setgid bit passes the parent's group on to new files.
  if (fileMode !== ownerOnly) await fs.chmod(path, mode | ((await fs.stat(path)).mode & setgidBit));
}

/** Returns the result of a file operation, or undefined if the file does not exist. */
export async function unlessMissing<Result>(operation: Promise<Result>): Promise<Result | undefined> {
  try {
    return await operation;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}

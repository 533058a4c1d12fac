/**
 * An object store in a folder. An object is written to a hidden temporary file, fsynced and renamed.
 *
 * Operations run one at a time. A hung network file system then blocks one thread of libuv's pool, and leaves the others to the WAL.
 */
import { randomBytes } from "node:crypto";
import * as fs from "node:fs/promises";
import { basename, dirname } from "node:path";
import type { FolderLocation } from "../../archive/index.ts";
import { Semaphore } from "../../lib/semaphore.ts";
import { type ListOptions, type ObjectInfo, type ObjectStore, ObjectStoreError } from "../../ports/index.ts";
import { NodeDisk } from "../os/node-disk.ts";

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
  readonly #aborts = new Set<(error: Error) => void>();
  #isClosed = false;

  /** If the folder is on the same file system as `dataDir`, writes fail before that file system is full. */
  constructor({ url, path, mode }: FolderLocation, dataDir?: string) {
    this.url = url;
    this.#root = path;
    this.#mode = mode;
    this.#dataDir = dataDir;
  }

  put(name: string, bytes: Uint8Array): Promise<void> {
    return this.#run(`write ${name}`, async () => {
      const path = `${this.#root}/${name}`;
      const folder = dirname(path);
      await this.#makeFolder(folder);
      await this.#requireRoom(bytes.length);
      const temporary = `${folder}/.${basename(path)}.${randomBytes(4).toString("hex")}.tmp`;
      try {
        await fs.writeFile(temporary, bytes, { mode: this.#mode, flush: true });
        if (this.#mode !== ownerOnly) await fs.chmod(temporary, this.#mode);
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
    this.#isClosed = true;
    for (const abort of this.#aborts) abort(new Error("it is closed"));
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
    // Whoever may read the files may enter the folders.
    const mode = this.#mode | ((this.#mode & 0o444) >> 2);
    try {
      await fs.mkdir(path, { mode });
      // An inherited setgid bit passes the archive's group on to new files.
      if (this.#mode !== ownerOnly) await fs.chmod(path, mode | ((await fs.stat(path)).mode & setgidBit));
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
  async #run<Result>(action: string, operation: () => Promise<Result>): Promise<Result> {
    let abort!: (error: Error) => void;
    const aborted = new Promise<never>((_, reject) => {
      abort = reject;
    });
    const timer = setTimeout(() => abort(new Error(`no response within ${timeoutMs / 1000} s`)), timeoutMs);
    this.#aborts.add(abort);
    try {
      const isWanted = () => !this.#isClosed && this.#aborts.has(abort);
      const running = this.#turns.run(() => (isWanted() ? operation() : Promise.reject(new Error("it is closed"))));
      return await Promise.race([running, aborted]);
    } catch (error) {
      if (error instanceof ObjectStoreError) throw error;
      throw new ObjectStoreError("unavailable", `cannot ${action} at ${this.url}: ${(error as Error).message}`);
    } finally {
      clearTimeout(timer);
      this.#aborts.delete(abort);
    }
  }
}

async function unlessMissing<Result>(operation: Promise<Result>): Promise<Result | undefined> {
  try {
    return await operation;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}

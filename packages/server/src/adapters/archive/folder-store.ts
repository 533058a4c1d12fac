/**
 * An object store in a folder. An object is written to a hidden temporary file, fsynced and renamed.
 *
 * Operations other than `folders` run one at a time, because a deletion removes empty folders. An operation that has
 * timed out makes no further file system calls.
 */

import { randomBytes } from "node:crypto";
import { basename, dirname, resolve } from "node:path";
import { type FolderLocation, isPlainName } from "../../features/backup/archive/index.ts";
import { Semaphore } from "../../lib/semaphore.ts";
import { type ListOptions, type ObjectInfo, type ObjectStore, ObjectStoreError } from "../../ports/index.ts";
import { freeBytesAt } from "../system/free-space.ts";
import { unlessMissing } from "../unless-missing.ts";
import { folderCallsUntil } from "./folder-access.ts";
import { TimedOperations } from "./timed-operations.ts";
import { requireMounted } from "./unmounted-share.ts";

const timeoutMs = 60_000;
/**
 * Timeout of `folders`. Each backup round starts with that small listing, so a short timeout reports a hung mount
 * sooner.
 */
const foldersTimeoutMs = 20_000;
/** Free space that backups leave on the file system of the data directory: room for several WAL segments. */
const reservedBytes = 512 * 1024 * 1024;
/** Age after which a temporary file is assumed to be left over from a crash, and may be deleted. */
const abandonedMs = 3_600_000;
const temporaryPattern = /^\..*\.tmp$/;

/** Stores objects as files, with the permissions in `FolderLocation.mode` regardless of the umask. */
export class FolderStore implements ObjectStore {
  readonly url: string;
  readonly #root: string;
  readonly #mode: number;
  readonly #dataDir: string | undefined;
  readonly #turns = new Semaphore({ runningMax: 1, waitingMax: 64, tooMany: () => new Error("it does not respond") });
  readonly #operations: TimedOperations;
  /** The file system functions for the running operation to use. They are bound to that operation's abort signal. */
  #files = folderCallsUntil(AbortSignal.abort());
  #pinnedPath: string | undefined;

  /** If the folder is on the same file system as `dataDir`, writes fail before that file system is full. */
  constructor({ url, path, mode }: FolderLocation, dataDir?: string) {
    this.url = url;
    this.#root = path;
    this.#mode = mode;
    this.#dataDir = dataDir;
    this.#operations = new TimedOperations({ url, timeoutMs });
  }

  /** Resolves when the process for file system calls responds, or has failed to. It does not touch the folder. */
  async prepare(): Promise<void> {
    const ping = (signal: AbortSignal) => folderCallsUntil(signal).stat("/");
    await this.#operations.run("start", ping, { timeoutMs: foldersTimeoutMs }).catch(() => {});
  }

  put(name: string, bytes: Uint8Array): Promise<void> {
    return this.#run(`write ${name}`, async () => {
      const path = `${this.#root}/${name}`;
      const folder = dirname(path);
      const keepsOwner = isPlainName(name);
      await this.#makeFolder(folder, { keepsOwner });
      await this.#requireRoom(bytes.length);

      const temporary = `${folder}/.${basename(path)}.${randomBytes(4).toString("hex")}.tmp`;
      try {
        await this.#files.writeFile(temporary, { bytes, mode: this.#mode });
        if (keepsOwner) await this.#keepOwner(temporary);
        await this.#files.rename(temporary, path);
      } catch (error) {
        await this.#files.removeAll(temporary).catch(() => {});
        throw error;
      }

      await this.#files.syncFolder(folder);
    });
  }

  get(name: string): Promise<Uint8Array> {
    return this.#run(`read ${name}`, async () => {
      const bytes = await unlessMissing(this.#files.readFile(`${this.#root}/${name}`));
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
    const listFolders = async (signal: AbortSignal) => {
      const files = folderCallsUntil(signal);
      await requireMounted(this.#root, files);
      const names = (await unlessMissing(files.list(`${this.#root}/${folder}`))) ?? [];
      return names.flatMap((name) => (name.endsWith("/") ? [name.slice(0, -1)] : [])).sort();
    };
    // This listing bypasses the operation queue, because it changes nothing and lists only one folder.
    return this.#operations.run(`list ${folder || "the folder"}`, listFolders, { timeoutMs: foldersTimeoutMs });
  }

  delete(name: string): Promise<void> {
    return this.#run(`delete ${name}`, async () => {
      await unlessMissing(this.#files.unlink(`${this.#root}/${name}`));
      for (let folder = dirname(name); folder !== "."; folder = dirname(folder)) {
        if (!(await this.#removeIfEmpty(folder))) return;
      }
    });
  }

  pinFolder(name: string): string {
    this.#pinnedPath = `${this.#root}/${name}`;
    return this.#pinnedPath;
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
        const stat = await unlessMissing(this.#files.stat(`${this.#root}/${name}`));
        if (stat !== undefined) found.push({ name, sizeBytes: stat.size });
      }
    }
  }

  /**
   * Returns the sorted names in a folder. Subfolder names end in `/`, so that they sort like the objects inside them.
   */
  async #namesIn(folder: string): Promise<string[]> {
    const names = await unlessMissing(this.#files.list(`${this.#root}/${folder}`));
    return names?.sort() ?? [];
  }

  async #makeFolder(path: string, { keepsOwner }: { readonly keepsOwner: boolean }): Promise<void> {
    if ((await unlessMissing(this.#files.stat(path))) !== undefined) return;
    if (path === this.#pinnedPath) throw new Error(`${path} has disappeared; check that the share is mounted`);

    await this.#makeFolder(dirname(path), { keepsOwner });
    try {
      await this.#files.makeFolder(path, this.#mode);
      if (keepsOwner) await this.#keepOwner(path);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    }
    await this.#files.syncFolder(dirname(path));
  }

  /**
   * Keeps a heartbeat that root writes readable for the server, which owns the folders inside the archive. Other
   * objects keep their owner, because they hold data to which the owner of a folder may have no right.
   */
  async #keepOwner(path: string): Promise<void> {
    const folder = dirname(path);
    if (process.geteuid?.() === 0 && folder.startsWith(`${this.#root}/`)) await this.#files.inheritOwner(path);
  }

  /** Removes a folder that holds nothing but abandoned temporary files, and returns whether it did. */
  async #removeIfEmpty(folder: string): Promise<boolean> {
    if (`${this.#root}/${folder}` === this.#pinnedPath) return false;

    const names = await this.#namesIn(`${folder}/`);
    if (!names.every((name) => temporaryPattern.test(name))) return false;
    for (const path of names.map((name) => `${this.#root}/${folder}/${name}`)) {
      const stat = await unlessMissing(this.#files.stat(path));
      if (stat !== undefined && stat.mtimeMs < Date.now() - abandonedMs) await unlessMissing(this.#files.unlink(path));
    }
    return await this.#files.removeEmptyFolder(`${this.#root}/${folder}`).then(
      () => true,
      () => false,
    );
  }

  async #requireRoom(sizeBytes: number): Promise<void> {
    if (this.#dataDir === undefined) return;
    const data = await unlessMissing(this.#files.stat(resolve(this.#dataDir)));
    if (data?.dev !== (await this.#files.stat(this.#root)).dev) return;
    if ((await freeBytesAt(this.#dataDir)) - sizeBytes >= reservedBytes) return;
    throw new Error("the folder shares a file system with the data directory, and less than 512 MiB are free");
  }

  /** Runs an operation after all earlier ones have finished. */
  #run<Result>(action: string, operation: () => Promise<Result>): Promise<Result> {
    return this.#operations.run(action, (signal) =>
      this.#turns.run(async () => {
        this.#files = folderCallsUntil(signal);
        await requireMounted(this.#root, this.#files);
        return operation();
      }),
    );
  }
}

/**
 * A witness store in a folder that several machines share. It takes no locks and reads no clock. An object is a folder:
 *
 *   <version>.data   the content of a version, never modified
 *   <version>.head   one empty file, whose name says which version is current
 *
 * A swap writes the new `.data` file, then renames the head from the expected version to the new one. The file server
 * executes a rename atomically, and only if the source exists, so one of several swaps wins. A version is a sequence
 * number and a random part: no name is ever used twice, so a delayed rename fails. An object is created by renaming a
 * complete folder, which fails if the target has files.
 */
import { randomBytes } from "node:crypto";
import { dirname } from "node:path";
import type { FolderLocation } from "../../features/backup/archive/index.ts";
import {
  ObjectStoreError,
  type Swap,
  type VersionedObject,
  type WitnessStore,
  witnessObjectBytesMax,
} from "../../ports/index.ts";
import { folderCallsUntil } from "../archive/folder-access.ts";
import type { FolderCalls } from "../archive/folder-calls.ts";
import { TimedOperations } from "../archive/timed-operations.ts";
import { unlessMissing } from "../unless-missing.ts";

/**
 * Maximum number of attempts for one read. Retries are needed because, during a swap, a read can see no `.head` file,
 * two of them, or one whose `.data` file is already deleted.
 */
const readAttemptsMax = 8;
const filePattern = /^(\d{1,15}-[0-9a-f]{16})\.(head|data)$/;

/** Stores objects below an existing folder, and creates their files with the permissions in `FolderLocation.mode`. */
export class FolderWitnessStore implements WitnessStore {
  readonly url: string;
  readonly #location: FolderLocation;
  readonly #operations: TimedOperations;

  constructor(location: FolderLocation, timeoutMs: number) {
    this.url = location.url;
    this.#location = location;
    this.#operations = new TimedOperations({ url: location.url, timeoutMs });
  }

  read(name: string): Promise<VersionedObject | undefined> {
    return this.#run(`read ${name}`, async (fs) => {
      const folder = `${this.#location.path}/${name}`;
      for (let attempt = 0; attempt < readAttemptsMax; attempt++) {
        const files = await unlessMissing(fs.list(folder));
        if (files === undefined) return undefined;
        const [version, ...others] = versionsOf(files, "head");
        if (version === undefined || others.length > 0) continue;

        const bytes = await unlessMissing(readBounded(fs, `${folder}/${version}.data`));
        if (bytes === undefined) continue;

        // Sync the folder before returning this version, because its writer may have crashed between its rename and its
        // fsync.
        await fs.syncFolder(folder);
        return { bytes, version };
      }
      throw new ObjectStoreError("damaged", `folder ${folder} needs exactly one .head file, and its .data file`);
    });
  }

  swap(name: string, { expected, bytes }: Swap): Promise<boolean> {
    return this.#run(`write ${name}`, async (fs) => {
      if (expected === undefined) return await this.#create(fs, { name, bytes });
      const folder = `${this.#location.path}/${name}`;
      return (await unlessMissing(this.#replace(fs, { folder, expected, bytes }))) === true;
    });
  }

  close(): void {
    this.#operations.close();
  }

  async #create(fs: FolderCalls, { name, bytes }: { name: string; bytes: Uint8Array }): Promise<boolean> {
    const { path: root, mode } = this.#location;
    // The root is never created: a missing one is a typo, or a share that is not mounted.
    if ((await unlessMissing(fs.stat(root))) === undefined) throw new Error("the folder does not exist");

    await this.#makeParents(fs, name);
    const folder = `${root}/${name}`;
    const version = newVersion(1);
    const temporary = `${folder}.${version}.tmp`;
    try {
      await fs.makeFolder(temporary, mode);
      await fs.writeFile(`${temporary}/${version}.data`, { bytes, mode });
      await fs.writeFile(`${temporary}/${version}.head`, { bytes: new Uint8Array(0), mode });
      await fs.syncFolder(temporary);
      await fs.rename(temporary, folder);
    } catch (error) {
      await fs.removeAll(temporary).catch(() => {});
      if (["ENOTEMPTY", "EEXIST"].includes((error as NodeJS.ErrnoException).code ?? "")) return false;
      throw error;
    }

    await fs.syncFolder(dirname(folder));
    return true;
  }

  async #makeParents(fs: FolderCalls, name: string): Promise<void> {
    let parent = this.#location.path;
    for (const part of name.split("/").slice(0, -1)) {
      await fs.makeFolder(`${parent}/${part}`, this.#location.mode).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== "EEXIST") throw error;
      });
      await fs.syncFolder(parent);
      parent += `/${part}`;
    }
  }

  /**
   * Writes a new version of an object and makes it current. Rejects with ENOENT if the expected version is not current.
   */
  async #replace(
    fs: FolderCalls,
    { folder, expected, bytes }: { folder: string; expected: string; bytes: Uint8Array },
  ): Promise<true> {
    const sequence = Number.parseInt(expected, 10) + 1;
    const version = newVersion(sequence);
    await fs.writeFile(`${folder}/${version}.data`, { bytes, mode: this.#location.mode });
    await fs.syncFolder(folder);
    await fs.rename(`${folder}/${expected}.head`, `${folder}/${version}.head`);
    await fs.syncFolder(folder);

    // Delete old versions only after a successful swap: over NFS, a rename that reports ENOENT may have succeeded.
    for (const other of versionsOf(await fs.list(folder).catch(() => []), "data")) {
      const isObsolete = other !== version && Number.parseInt(other, 10) <= sequence;
      if (isObsolete) await fs.unlink(`${folder}/${other}.data`).catch(() => {});
    }

    return true;
  }

  /**
   * Runs an operation with a timeout. An operation that has timed out makes no further file system calls, and does not
   * delay later operations.
   */
  #run<Result>(action: string, operation: (fs: FolderCalls) => Promise<Result>): Promise<Result> {
    return this.#operations.run(action, (signal) => operation(folderCallsUntil(signal)));
  }
}

function newVersion(sequence: number): string {
  return `${sequence}-${randomBytes(8).toString("hex")}`;
}

function versionsOf(files: readonly string[], kind: "head" | "data"): string[] {
  return files.flatMap((file) => {
    const [, version, extension] = filePattern.exec(file) ?? [];
    return extension === kind ? [version!] : [];
  });
}

async function readBounded(fs: FolderCalls, path: string): Promise<Uint8Array> {
  const { size } = await fs.stat(path);
  if (size > witnessObjectBytesMax) throw new ObjectStoreError("damaged", `file ${path} is too large`);
  return new Uint8Array(await fs.readFile(path));
}

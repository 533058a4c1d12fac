/**
 * Builds a new data directory offline and atomically. The data directory and the WAL directory may be mount points on
 * different file systems, so a rename cannot make the build atomic. Instead, a marker file is made durable before any
 * other write, and removed after everything else is durable. No member starts on a directory with the marker, and the
 * next build discards what an interrupted one left.
 */

import { dirname, sep } from "node:path";
import { decodeText, encodeText } from "@etcd-ts/proto";
import { type DirectoryLock, type Disk, DiskError, type DiskFile, diskErrorCodes } from "../../ports/index.ts";
import type { MemberOptions } from "../member-options.ts";
import { memberPaths } from "../member-paths.ts";
import { syncUpward } from "./sync-upward.ts";

/** A data directory, and its WAL directory if that is elsewhere. */
export type DirectoryPaths = Pick<MemberOptions, "dataDir" | "walDir">;

/** The paths of the data directory to build, and whether it may already contain other files. */
export interface NewDirectory extends DirectoryPaths {
  /** Whether the data directory may contain unrelated files in addition to `member`. */
  readonly allowsOtherFiles?: boolean;
}

const noteBytesMax = 65_536;
/** Entries that a file system creates on an empty volume. They are never read or removed. */
const volumeNames: readonly string[] = ["lost+found", ".snapshot", ".zfs"];

/** Throws if a restore or a v2 backup into this directory is running or was interrupted. */
export async function refuseIncomplete(disk: Disk, dataDir: string): Promise<void> {
  const marker = memberPaths({ dataDir }).restoreMarker;
  if ((await disk.stat(marker)) === undefined) return;
  throw new Error(
    `the restore into data-dir "${dataDir}" has not finished (${marker} exists): ` +
      "run the same `etcdutl snapshot restore` or `etcdctl backup` command again",
  );
}

/**
 * Locks an unused directory and calls `fill`, which writes the member's files durably. If the directory already holds
 * data, rejects without changing it. If `fill` rejects, the files that it wrote are removed.
 */
export async function buildDirectory(disk: Disk, target: NewDirectory, fill: () => Promise<void>): Promise<void> {
  const { dataDir } = target;
  const markerPath = memberPaths({ dataDir }).restoreMarker;
  const isDirectory = (await disk.stat(dataDir))?.kind === "directory";
  const isRetry = isDirectory && (await disk.stat(markerPath)) !== undefined;

  if (!isRetry) await refuseUsed(disk, target);
  const created = await missingPaths(disk, target);
  await disk.mkdir(dataDir);

  const marker = await disk.open(markerPath, isRetry ? "write" : "create");
  try {
    await own(disk, marker);
    await syncUpward(disk, dataDir);
    await whileLocked(disk, { target, isRetry, marker, created }, fill);
  } finally {
    await marker.close();
  }
}

/**
 * Locks the marker file, so that only one process builds the directory. Throws if another process holds the lock, or
 * has finished and removed the file.
 */
async function own(disk: Disk, marker: DiskFile): Promise<void> {
  if (marker.tryLock() && (await disk.stat(marker.path)) !== undefined) return;
  throw new Error(`another restore is writing to this data directory (${marker.path} is locked): wait for it`);
}

interface Build {
  readonly target: NewDirectory;
  readonly isRetry: boolean;
  readonly marker: DiskFile;
  /** Paths that did not exist before `buildDirectory` was called. */
  readonly created: readonly string[];
}

async function whileLocked(disk: Disk, build: Build, fill: () => Promise<void>): Promise<void> {
  const { target, isRetry, marker, created } = build;
  const { snapshots, wal } = memberPaths(target);

  const removeMarker = async () => {
    await disk.remove(marker.path);
    await disk.syncDirectory(target.dataDir);
  };

  const lock = await lockUnused(disk, build).catch(async (error) => {
    if (!isRetry) await removeMarker();
    throw error;
  });

  try {
    await discard(disk, target);
    await noteWal(build);
    await disk.mkdir(snapshots);
    await disk.mkdir(dirname(wal));
    for (const path of [snapshots, dirname(wal)]) await syncUpward(disk, path);
    await fill();
    await syncUpward(disk, snapshots);
  } catch (error) {
    // Remove the marker last, so that it stays if the cleanup fails. The marker also stays if a retry of an interrupted
    // restore fails.
    const undo = async () => {
      await discard(disk, target);
      if (isRetry) return;
      await removeMarker();
      for (const path of created) {
        // Windows does not remove a directory in which a file is open.
        if (path === target.dataDir) await Promise.all([marker.close(), lock.release()]);
        await disk.remove(path);
      }
    };

    await undo().catch(() => {});
    await lock.release();
    throw error;
  }

  await removeMarker().finally(() => lock.release());
}

/**
 * Takes the data directory lock and checks again that the directory is unused: a member or another restore may have won
 * the race.
 */
async function lockUnused(disk: Disk, build: Build): Promise<DirectoryLock> {
  const { target, isRetry } = build;
  const lock = await disk.lockDirectory(target.dataDir).catch((error) => {
    if (!(error instanceof DiskError && error.code === diskErrorCodes.locked)) throw error;
    throw new Error(`data-dir "${target.dataDir}" is in use by another process: stop the member first`);
  });
  try {
    await (isRetry ? refuseForeignWal(disk, build) : refuseUsed(disk, target));
    return lock;
  } catch (error) {
    await lock.release();
    throw error;
  }
}

async function refuseUsed(disk: Disk, { dataDir, walDir, allowsOtherFiles }: NewDirectory): Promise<void> {
  const { member, lock, restoreMarker, fixtures } = memberPaths({ dataDir, walDir });
  const isExpected = (path: string) =>
    allowsOtherFiles === true ||
    [member, lock, restoreMarker, fixtures].includes(path) ||
    (walDir !== undefined && normalized(path) === normalized(walDir));

  const used =
    (await contentsOf(disk, dataDir)).find((path) => path === dataDir || !isExpected(path)) ??
    (await contentsOf(disk, member))[0];
  if (used !== undefined) throw new Error(`data-dir "${dataDir}" not empty or could not be read: found ${used}`);
  if (walDir !== undefined && (await contentsOf(disk, walDir)).length > 0) throw walInUse(walDir);
}

/**
 * Throws if, on a retry, the WAL directory is not empty and is not the one that the interrupted attempt recorded in the
 * marker file.
 */
async function refuseForeignWal(disk: Disk, { target: { walDir }, marker }: Build): Promise<void> {
  if (walDir === undefined || (await contentsOf(disk, walDir)).length === 0) return;
  const note = new Uint8Array(Math.min(await marker.sizeBytes(), noteBytesMax));
  await marker.read(note, 0);
  if (decodeText(note) !== noteOn(walDir)) throw walInUse(walDir);
}

/** Records the WAL directory in the marker file, durably, before anything is written to that directory. */
async function noteWal({ target: { walDir }, marker }: Build): Promise<void> {
  if (walDir === undefined) return;
  await marker.truncate(0);
  marker.writeNow([encodeText(noteOn(walDir))], 0);
  await marker.sync();
}

function noteOn(walDir: string): string {
  return `wal-dir ${normalized(walDir)}\n`;
}

function walInUse(walDir: string): Error {
  return new Error(`wal-dir "${walDir}" exists and is not empty: empty it, or choose another directory`);
}

/** Empties the WAL directory and `member`. The directories are not removed, because either may be a mount point. */
async function discard(disk: Disk, target: DirectoryPaths): Promise<void> {
  const { member } = memberPaths(target);
  for (const dir of target.walDir === undefined ? [member] : [target.walDir, member]) {
    const paths = await contentsOf(disk, dir);
    for (const path of paths) await disk.remove(path);
    if (paths.length > 0) await disk.syncDirectory(dir);
  }
}

async function missingPaths(disk: Disk, target: DirectoryPaths): Promise<string[]> {
  const { dataDir } = target;
  const { member, wal, lock } = memberPaths(target);
  const missing: string[] = [];
  for (const path of [wal, member, lock, dataDir]) {
    if ((await disk.stat(path)) === undefined) missing.push(path);
  }
  return missing;
}

/**
 * Returns the paths in a directory, except those that the file system creates itself, such as `lost+found`. For a file,
 * returns its own path.
 */
async function contentsOf(disk: Disk, path: string): Promise<string[]> {
  const found = await disk.stat(path);
  if (found?.kind !== "directory") return found === undefined ? [] : [path];
  return (await disk.readdir(path)).filter((name) => !volumeNames.includes(name)).map((name) => `${path}/${name}`);
}

function normalized(path: string): string {
  const parts = path
    .replaceAll(sep, "/")
    .split("/")
    .filter((part) => part !== "" && part !== ".");
  return `${path.startsWith("/") ? "/" : ""}${parts.join("/")}`;
}

/**
 * Renames the data of a removed member, so that the server can join as a new member. Nothing is deleted. The `member`
 * directory is renamed to `removing-…`, and then to `removed-…` once the files in a separate WAL directory have been
 * renamed too.
 */
import { memberPaths } from "../../../member/index.ts";
import type { Disk } from "../../../ports/index.ts";
import type { Directories } from "../../recovery/index.ts";

const removing = "removing-";
const removed = "removed-";

/** Moves the member's files to `removed-<label>`, and returns that path. The caller holds the lock of the directory. */
export async function moveAside(disk: Disk, options: Directories, label: string): Promise<string> {
  const { dataDir } = options;
  await disk.rename(memberPaths(options).member, `${dataDir}/${removing}${label}`);
  await disk.syncDirectory(dataDir);
  await finishSettingAside(disk, options);
  return `${dataDir}/${removed}${label}`;
}

/** Completes an interrupted `moveAside`, if there is one. */
export async function finishSettingAside(disk: Disk, { dataDir, walDir }: Directories): Promise<void> {
  const name = (await namesIn(disk, dataDir)).find((one) => one.startsWith(removing));
  if (name === undefined) return;
  const target = removed + name.slice(removing.length);
  if (walDir !== undefined && (await disk.stat(walDir)) !== undefined) {
    // The directory may be a mount point, so its files are renamed in place.
    for (const file of await disk.readdir(walDir))
      if (file.endsWith(".wal")) await disk.rename(`${walDir}/${file}`, `${walDir}/${file}.${target}`);
    await disk.syncDirectory(walDir);
  }
  await disk.rename(`${dataDir}/${name}`, `${dataDir}/${target}`);
  await disk.syncDirectory(dataDir);
}

/** Returns whether the data directory holds the renamed data of a removed member. */
export async function hasOldData(disk: Disk, dataDir: string): Promise<boolean> {
  return (await namesIn(disk, dataDir)).some((name) => name.startsWith(removed));
}

async function namesIn(disk: Disk, dir: string): Promise<string[]> {
  return (await disk.stat(dir))?.kind === "directory" ? disk.readdir(dir) : [];
}

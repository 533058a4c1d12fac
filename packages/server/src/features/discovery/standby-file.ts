/**
 * `standby_info` in the data directory: marks this machine as a standby, and holds the last known state of its cluster.
 * It is replaced atomically, by a rename.
 */
import { memberPaths } from "../../member/index.ts";
import { type Disk, readTextFile, replaceTextFile } from "../../ports/index.ts";
import { machinesIn, type StandbyInfo } from "./stand-by.ts";

const pathOf = (dataDir: string) => memberPaths({ dataDir }).standbyInfo;

/** Reads the file. Returns undefined if it is missing or invalid, in which case the machine tries to join. */
export async function readStandbyFile(disk: Disk, dataDir: string): Promise<StandbyInfo | undefined> {
  const text = await readTextFile(disk, pathOf(dataDir));
  return text === undefined ? undefined : decode(text);
}

/** Durably writes the standby's view of the cluster. */
export async function writeStandbyFile(disk: Disk, dataDir: string, info: StandbyInfo): Promise<void> {
  await disk.mkdir(dataDir);
  await replaceTextFile(disk, { path: pathOf(dataDir), text: `${JSON.stringify(info)}\n` });
}

/** Removes the standby file. Called when the machine becomes an active member. */
export async function removeStandbyFile(disk: Disk, dataDir: string): Promise<void> {
  const file = pathOf(dataDir);
  if ((await disk.stat(file)) === undefined) return;
  await disk.remove(file);
  await disk.syncDirectory(dataDir);
}

function decode(text: string): StandbyInfo | undefined {
  try {
    const { Running, Cluster, SyncInterval } = JSON.parse(text) as Partial<StandbyInfo>;
    const machines = machinesIn(Cluster);
    if (Running !== true || machines === undefined || typeof SyncInterval !== "number") return undefined;
    return { Running, Cluster: machines, SyncInterval };
  } catch {
    return undefined;
  }
}

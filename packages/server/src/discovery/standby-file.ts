/**
 * `standby_info` in the data directory: marks this machine as a standby, and holds the last known state of its cluster. It is replaced
 * atomically, by a rename.
 */
import type { Disk } from "../ports/index.ts";
import { machinesIn, type StandbyInfo } from "./stand-by.ts";

const sizeBytesMax = 1 << 20;

function paths(dataDir: string) {
  return { file: `${dataDir}/standby_info`, fresh: `${dataDir}/standby_info.tmp` };
}

/** Reads the file; undefined when there is none, or none that can be read: then the machine tries to take part. */
export async function readStandbyFile(disk: Disk, dataDir: string): Promise<StandbyInfo | undefined> {
  const { file } = paths(dataDir);
  if ((await disk.stat(file)) === undefined) return undefined;
  const open = await disk.open(file, "read");
  try {
    const bytes = new Uint8Array(Math.min(await open.sizeBytes(), sizeBytesMax));
    return decode(new TextDecoder().decode(bytes.subarray(0, await open.read(bytes, 0))));
  } finally {
    await open.close();
  }
}

/** Keeps what is known, durably. */
export async function writeStandbyFile(disk: Disk, dataDir: string, info: StandbyInfo): Promise<void> {
  const { file, fresh } = paths(dataDir);
  await disk.mkdir(dataDir);
  const open = await disk.open(fresh, "create");
  try {
    open.writeNow([new TextEncoder().encode(`${JSON.stringify(info)}\n`)], 0);
    await open.sync();
  } finally {
    await open.close();
  }
  await disk.rename(fresh, file);
  await disk.syncDirectory(dataDir);
}

/** The machine takes part from now on. */
export async function removeStandbyFile(disk: Disk, dataDir: string): Promise<void> {
  const { file } = paths(dataDir);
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

/** The operations that the marker files of a data directory share, and the lock that guards them. */

import { dirname } from "node:path";
import { type MemberPorts, whenFree } from "../../member/index.ts";
import { type Disk, replaceTextFile } from "../../ports/index.ts";

/** Stores a value as one line of JSON, atomically and durably. */
export function writeJsonFile(disk: Disk, path: string, value: object): Promise<void> {
  return replaceTextFile(disk, { path, text: `${JSON.stringify(value)}\n` });
}

/** Removes a file durably, and returns whether it existed. */
export async function removeFile(disk: Disk, path: string): Promise<boolean> {
  if ((await disk.stat(path)) === undefined) return false;

  await disk.remove(path);
  await disk.syncDirectory(dirname(path));
  return true;
}

/** Runs `use` under the lock of a data directory, as soon as no other process has it. */
export async function whileLocked<Result>(
  ports: MemberPorts,
  dataDir: string,
  use: () => Promise<Result>,
): Promise<Result> {
  const lock = await whenFree(ports, dataDir, () => ports.disk.lockDirectory(dataDir));
  return use().finally(() => lock.release());
}

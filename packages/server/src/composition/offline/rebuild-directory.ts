/** Implements `etcdutl rebuild` for a local data directory. */

import { NodeDisk } from "../../adapters/index.ts";
import { memberPaths, scheduleRebuild } from "../../member/index.ts";
import { whileStopped } from "./data-directory.ts";

/**
 * Makes a stopped member rebuild its store at its next start. Rejects when the member still runs after `timeoutMs`; 0
 * waits forever.
 */
export async function rebuildDirectory(dataDir: string, timeoutMs: number): Promise<void> {
  const { member } = memberPaths({ dataDir, walDir: undefined });
  if ((await new NodeDisk().stat(member)) === undefined)
    throw new Error(`${dataDir} is not a data directory: ${member} does not exist`);
  await whileStopped(dataDir, timeoutMs, (disk) => scheduleRebuild(disk, dataDir));
}

/** Implements `etcdutl rebuild` for a local data directory. */

import { memberPaths, scheduleRebuild } from "../../member/index.ts";
import { whileStopped } from "./data-directory.ts";
import { offlinePorts } from "./offline-ports.ts";

/**
 * Makes a stopped member rebuild its store at its next start. Rejects when the member still runs after `timeoutMs`; 0
 * waits forever.
 */
export async function rebuildDirectory(dataDir: string, timeoutMs: number): Promise<void> {
  const ports = offlinePorts();
  const { member } = memberPaths({ dataDir, walDir: undefined });
  if ((await ports.disk.stat(member)) === undefined)
    throw new Error(`${dataDir} is not a data directory: ${member} does not exist`);
  await whileStopped(ports, { dataDir, timeoutMs }, () => scheduleRebuild(ports.disk, dataDir));
}

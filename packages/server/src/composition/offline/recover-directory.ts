/** Implements `etcdutl recover-quorum` for a local data directory. */
import { NodeDisk } from "../../adapters/index.ts";
import { type RecoveryOutcome, scheduleRecovery } from "../../joining/index.ts";
import { isJournalDirectory } from "../../member/index.ts";
import { whileStopped } from "./data-directory.ts";

/**
 * Makes a stopped member force a new cluster at its next start. With `once`, a directory that does not exist is created, to record
 * the token. Rejects if the member is still running after `timeoutMs`; 0 waits forever.
 */
export async function recoverDirectory(
  dataDir: string,
  { once, timeoutMs }: { readonly once: string | undefined; readonly timeoutMs: number },
): Promise<RecoveryOutcome> {
  const disk = new NodeDisk();
  if (once !== undefined) await disk.mkdir(dataDir);
  else if ((await disk.stat(dataDir)) === undefined) return "noData";
  if (await isJournalDirectory(disk, { dataDir, walDir: undefined }))
    throw new Error(`${dataDir} belongs to a journal server, which has no quorum`);
  return whileStopped(dataDir, timeoutMs, () => scheduleRecovery(disk, { dataDir, once }));
}

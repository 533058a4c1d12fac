/** Implements `etcdutl recover-quorum` for a local data directory. */
import { LmdbBackend, NodeClock, NodeDisk, NodeRandom, openArchive, openWitnessStore } from "../../adapters/index.ts";
import {
  type RecoveryOptions,
  type RecoveryResult,
  type RequestPorts,
  removeRequest,
  requestRecovery,
} from "../../features/recovery/index.ts";
import { isJournalDirectory } from "../../member/index.ts";
import { silentLogger } from "../../ports/index.ts";
import { whileStopped } from "./data-directory.ts";

/** The arguments of a recovery, and the time to wait for the member to stop; 0 waits forever. */
export interface DirectoryRecovery extends Omit<RecoveryOptions, "dataDir"> {
  readonly timeoutMs: number;
  /** Receives the report of the data that the recovery may lose. It is called even if the recovery is then refused. */
  readonly onReport?: (lines: readonly string[]) => void;
}

/**
 * Makes a stopped member force a new cluster at its next start. With `once`, a directory that does not exist is created, to record
 * the `once` token (not in a dry run). Rejects if the recovery is refused, or if the member is still running after `timeoutMs`.
 */
export async function recoverDirectory(
  dataDir: string,
  { timeoutMs, onReport, ...options }: DirectoryRecovery,
): Promise<Exclude<RecoveryResult["outcome"], "refused">> {
  const disk = new NodeDisk();
  if (options.once !== undefined && options.isDryRun !== true) await disk.mkdir(dataDir);
  else if ((await disk.stat(dataDir)) === undefined) return "noData";
  if (await isJournalDirectory(disk, { dataDir, walDir: undefined }))
    throw new Error(`${dataDir} belongs to a journal server, which has no quorum`);

  const ports: RequestPorts = {
    disk,
    clock: new NodeClock(),
    random: new NodeRandom(),
    log: silentLogger,
    openBackend: (path) => LmdbBackend.open(path),
    witness: { open: (url) => openWitnessStore(url, { ownDirs: [dataDir] }) },
    openArchive: (url) => openArchive({ url }),
  };
  const { outcome, plan, lines } = await whileStopped(dataDir, timeoutMs, () =>
    requestRecovery(ports, { ...options, dataDir }),
  );

  onReport?.(lines);
  if (outcome === "refused") throw new Error(`refused the recovery: ${plan?.refusal}`);
  return outcome;
}

/** Withdraws the recovery request of a stopped member. Returns whether there was one. */
export function cancelDirectoryRecovery(dataDir: string, timeoutMs: number): Promise<boolean> {
  return whileStopped(dataDir, timeoutMs, (disk) => removeRequest(disk, dataDir));
}

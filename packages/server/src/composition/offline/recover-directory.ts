/** Implements `etcdutl recover` for a local data directory. */

import { parseYaml } from "../../adapters/index.ts";
import { parseConfig } from "../../config/index.ts";
import {
  type ChoiceOptions,
  chooseHistory,
  type RecoveryOptions,
  withdrawDecision,
} from "../../features/joining/index.ts";
import { removeRequest } from "../../features/recovery/index.ts";
import { isJournalDirectory } from "../../member/index.ts";
import { whileStopped } from "./data-directory.ts";
import { type OfflinePorts, offlinePorts } from "./offline-ports.ts";
import { type BackupChoice, planRestore } from "./restore-in-place.ts";

/** The flags of `etcdutl recover`. `timeoutMs` is the time to wait for the member to stop; 0 waits forever. */
export type DirectoryChoice = Omit<ChoiceOptions, "dataDir"> & BackupChoice & { readonly timeoutMs: number };

/**
 * Lists the choices for a data directory, or carries one out. Rejects if that is refused, or if the member is running.
 */
export async function chooseInDirectory(
  dataDir: string,
  choice: DirectoryChoice,
  ports = offlinePorts(dataDir),
): Promise<void> {
  // A member that is named in full can be on a new machine. Otherwise a missing directory is probably a typing error,
  // except in a start script, which must spend its token.
  if (choice.keep !== undefined && (choice.name ?? choice.once) !== undefined) await ports.disk.mkdir(dataDir);
  if ((await ports.disk.stat(dataDir)) === undefined)
    throw new Error(`${dataDir} does not exist: check --data-dir, or on a new disk create it for the member's user`);
  await refuseJournal(ports, dataDir);

  await chooseHistory(
    {
      ...ports,
      whileStopped: (use) => whileStopped(ports, { ...choice, dataDir }, use),
      planRestore: () => planRestore(ports, { ...choice, dataDir }),
    },
    { ...choice, dataDir },
  );
}

/** Returns the directories, the identity and the backup in a server's config file. Throws if the file is invalid. */
export function memberInConfig(path: string, content: Uint8Array): RecoveryOptions {
  const build = { version: "", gitSha: "", nodeVersion: "", os: "", arch: "" };
  const parsed = parseConfig({ argv: ["--config-file", path], env: {}, readFile: () => content, parseYaml, build });
  if (!("config" in parsed)) throw new Error("error" in parsed ? parsed.error : `${path} configures no member`);

  const { dataDir, walDir, name, advertisePeerUrls: peerUrls, backup } = parsed.config;
  return { dataDir, walDir, name, peerUrls, backupUrl: backup?.url, keyFile: backup?.keyFile };
}

/**
 * Withdraws the recovery request and the decision of a member that is stopped or waiting. Returns whether there was
 * one.
 */
export function cancelDirectoryRecovery(dataDir: string, timeoutMs: number): Promise<boolean> {
  const ports = offlinePorts();
  const { disk } = ports;

  return whileStopped(ports, { dataDir, timeoutMs }, async () => {
    const wasDecided = await withdrawDecision(disk, dataDir);
    return (await removeRequest(disk, dataDir)) || wasDecided;
  });
}

/** Rejects if a data directory is the cache of a journal. */
async function refuseJournal({ disk }: OfflinePorts, dataDir: string): Promise<void> {
  if (await isJournalDirectory(disk, { dataDir, walDir: undefined }))
    throw new Error(`${dataDir} belongs to a journal server, which has no quorum`);
}

/** Offline operations on local data directories: snapshot restore, v2 backup and defragmentation. */

import type { BoltFile } from "@etcd-ts/bbolt";
import { LmdbBackend, NodeDisk, peekBuckets, RamBackend, rewriteBoltFile } from "../../adapters/index.ts";
import { kindsWithoutV2, snapshotPrefixes } from "../../features/index.ts";
import { waitMs } from "../../lib/wait.ts";
import {
  backUpV2,
  memberPaths,
  readableMembersIn,
  readSnapshotFile,
  refuseIncomplete,
  restoreMember,
} from "../../member/index.ts";
import { type Bucket, type Clock, DiskError, diskErrorCodes, type Logger, silentLogger } from "../../ports/index.ts";
import { type OfflinePorts, offlinePorts } from "./offline-ports.ts";
import { type RestoreSettings, withRaise } from "./raise-revision.ts";

/** The IDs of a restored member and its cluster. */
export type RestoredMember = Awaited<ReturnType<typeof restoreMember>>;

/** Creates the data directory for a member of a new cluster, from the content of a database file. */
export async function restoreDirectory(
  file: BoltFile,
  options: RestoreSettings & { readonly dropsV2?: boolean },
  log: Logger = silentLogger,
): Promise<RestoredMember> {
  options.recovery?.noteSource?.(await readableMembersIn(file));

  const content = readSnapshotFile(file, { extensionPrefixes: snapshotPrefixes, dropsV2: options.dropsV2 });
  const ports = { ...offlinePorts(), log };
  return restoreMember(ports, withRaise(ports, options), content);
}

/** A data directory, and the WAL directory if it is separate. */
export interface DirectoryPaths {
  readonly dataDir: string;
  readonly walDir: string | undefined;
}

/**
 * Copies the v2 data of a member into a directory for `--force-new-cluster`. Also writes a database file that
 * records the index of the copy, which Go etcd requires.
 */
export async function backUpDirectory(from: DirectoryPaths, to: DirectoryPaths): Promise<void> {
  const ports = offlinePorts();
  const scratch = new RamBackend();
  const peekStore = (wanted: readonly Bucket[]) => peekBuckets(memberPaths(from).store, wanted);
  await backUpV2(ports, { from, to, scratch, peekStore, ignoredKinds: kindsWithoutV2 }).finally(() => scratch.close());
}

/** Retry interval for the lock of a data directory that is in use. */
const lockPauseMs = 200;

/**
 * Runs `use` while holding the lock of a data directory. Rejects if it is still in use after `timeoutMs`; 0 waits
 * forever.
 */
export async function whileStopped<T>(
  { disk, clock }: OfflinePorts,
  { dataDir, timeoutMs }: { readonly dataDir: string; readonly timeoutMs: number },
  use: () => Promise<T>,
): Promise<T> {
  return retryWhileLocked(clock, timeoutMs, async () => {
    const lock = await disk.lockDirectory(dataDir);
    try {
      await refuseIncomplete(disk, dataDir);
      return await use();
    } finally {
      await lock.release();
    }
  });
}

async function retryWhileLocked<T>(clock: Clock, timeoutMs: number, attempt: () => Promise<T>): Promise<T> {
  const endMs = timeoutMs === 0 ? Number.POSITIVE_INFINITY : clock.nowMs() + timeoutMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      const isLocked = error instanceof DiskError && error.code === diskErrorCodes.locked;
      if (!isLocked) throw error;
      if (clock.nowMs() >= endMs)
        throw new Error("timeout: another process uses the data directory; stop its member first");
      await waitMs(clock, lockPauseMs);
    }
  }
}

/**
 * Defragments the backend of a stopped member, which may be Go etcd. Rejects if the member is still running after
 * `timeoutMs`; 0 waits forever.
 */
export async function defragmentDirectory(dataDir: string, timeoutMs: number): Promise<void> {
  const ports = offlinePorts();
  const disk = new NodeDisk();
  const { store, snapshots } = memberPaths({ dataDir, walDir: undefined });

  if ((await disk.stat(store)) === undefined) {
    const database = `${snapshots}/db`;
    if ((await disk.stat(database)) === undefined) throw new Error(`stat ${store}: no such file or directory`);
    return retryWhileLocked(ports.clock, timeoutMs, () => rewriteBoltFile(disk, database));
  }

  await whileStopped(ports, { dataDir, timeoutMs }, async () => {
    const backend = LmdbBackend.open(store);
    await backend.defragment();
    await backend.close();
  });
}

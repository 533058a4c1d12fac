/**
 * Opens a member's on-disk state and checks that it is consistent: the directory lock, the WAL, the newest Raft
 * snapshot recorded in the WAL, and the backend's applied index.
 *
 * Invariant: the backend is never ahead of the log, because entries are committed to it only after they are in the WAL.
 * A store that is ahead means that WAL segments are missing, and continuing would lose acknowledged writes.
 */

import { dirname } from "node:path";
import { etcdserverpb } from "@etcd-ts/proto";
import { MemoryStorage } from "@etcd-ts/raft";
import { waitMs } from "../../lib/wait.ts";
import { type DirectoryLock, DiskError, diskErrorCodes, StoreCorruptionError } from "../../ports/index.ts";
import { SnapshotFiles, Wal } from "../../storage/wal/index.ts";
import type { MemberOptions } from "../member-options.ts";
import { memberPaths } from "../member-paths.ts";
import { type Identity, openLog, type StoragePorts, type StoredLog } from "./stored-log.ts";
import { syncUpward } from "./sync-upward.ts";

/** The settings needed to open a member's storage. */
export type StorageOptions = Pick<
  MemberOptions,
  "dataDir" | "walDir" | "maxWals" | "walTuning" | "forceNewCluster" | "terms"
>;

/** A member's identity, directory lock, open WAL and snapshot files. */
export interface MemberStorage extends StoredLog {
  readonly lock: DirectoryLock;
  readonly wal: Wal;
  /** Whether the log is still empty, so that the member must bootstrap or join a cluster. */
  readonly fresh: boolean;
}

/**
 * Locks the data directory and opens its WAL. If there is none, creates one with the identity that `create` returns.
 */
export async function openStorage(
  ports: StoragePorts,
  options: StorageOptions,
  create: () => Promise<Identity>,
): Promise<MemberStorage> {
  const { disk, log } = ports;
  const paths = memberPaths(options);
  const openMode = (await disk.stat(options.dataDir))?.openMode;
  if (openMode !== undefined) {
    const advice = `The recommended permission is "drwx------" to prevent possible unprivileged access to the data`;
    const error = `directory "${options.dataDir}" exist, but the permission is "${openMode}". ${advice}`;
    log.warn("check file permission", { error });
  }

  await disk.mkdir(paths.member);
  const lock = await whenFree(ports, options.dataDir, () => disk.lockDirectory(options.dataDir));
  try {
    await disk.mkdir(paths.snapshots);
    const { maxWals, walTuning } = options;
    const tuning = {
      segmentsKept: maxWals > 0 ? maxWals : Number.POSITIVE_INFINITY,
      acceptsLostEnd: options.forceNewCluster,
      acceptsShortWal: options.terms?.isResumed,
      ...walTuning,
    };

    // Go etcd locks the WAL files, not the directory, so wait for that lock too.
    if (await Wal.exists(disk, paths.wal)) {
      const stored = await whenFree(ports, options.dataDir, () => openLog(ports, options, tuning));
      return { ...stored, lock, fresh: stored.raftLog.lastIndex() === 0 };
    }

    const identity = await create();
    await disk.mkdir(dirname(paths.wal));
    await syncUpward(disk, paths.member, dirname(paths.wal));

    const metadata = etcdserverpb.Metadata.encode({ nodeId: identity.memberId, clusterId: identity.clusterId });
    const wal = await Wal.create(ports, { dir: paths.wal, metadata, ...tuning });
    const snapshots = new SnapshotFiles(ports, { dir: paths.snapshots });
    return { identity, lock, wal, snapshots, raftLog: new MemoryStorage(), snapshot: undefined, fresh: true };
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** Retry interval for a lock that another process holds. */
const lockPauseMs = 200;

/** Retries `attempt` while another process holds the lock, because the previous process may still be shutting down. */
export async function whenFree<T>(
  { clock, log }: StoragePorts,
  dataDir: string,
  attempt: () => Promise<T>,
): Promise<T> {
  for (let isTold = false; ; isTold = true) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== diskErrorCodes.locked) throw error;
      if (!isTold) log.warn("waiting for another process that uses the data directory", { "data-dir": dataDir });
      await waitMs(clock, lockPauseMs);
    }
  }
}

/**
 * Throws if the backend is ahead of the log, which means that WAL segments are missing, or if it ends before the log
 * begins.
 */
export function checkStoreBehindLog(raftLog: MemoryStorage, appliedIndex: number, storePath: string): void {
  const lastIndex = raftLog.lastIndex();
  if (appliedIndex > lastIndex) {
    throw new Error(`the store holds entry ${appliedIndex} but the log ends at ${lastIndex}: log segments are missing`);
  }

  const firstIndex = raftLog.firstIndex();
  if (appliedIndex < firstIndex - 1) {
    throw new StoreCorruptionError(
      storePath,
      `the store ends at entry ${appliedIndex} but the WAL begins at ${firstIndex}`,
    );
  }
}

/**
 * Opens everything a member keeps on disk and checks that the parts belong together: the directory's lock, the log, the
 * newest raft snapshot the log knows, and the live store. Nothing is changed before the checks have passed.
 *
 * Invariant: the live store is never ahead of the log. It commits behind the log, so a store that holds a later entry than the
 * log does means that log segments are missing, and going on would lose acknowledged writes.
 */
import { etcdserverpb } from "@etcd-ts/proto";
import { MemoryStorage, type Snapshot } from "@etcd-ts/raft";
import { waitMs } from "../../lib/wait.ts";
import { type DirectoryLock, type Disk, DiskError, diskErrorCodes, StoreCorruptionError } from "../../ports/index.ts";
import { type OpenedWal, SnapshotFiles, Wal, WalCorruptionError, type WalTuning } from "../../wal/index.ts";
import { type MemberOptions, type MemberPorts, memberPaths } from "../member-options.ts";

/** Ids of this member and its cluster; written into the log when it is created and never changed. */
export interface Identity {
  readonly memberId: bigint;
  readonly clusterId: bigint;
}

/** The ports that storage needs. */
export type StoragePorts = Pick<MemberPorts, "disk" | "clock" | "log" | "metrics">;

/** The settings that storage needs. */
export type StorageOptions = Pick<MemberOptions, "dataDir" | "walDir" | "maxWals" | "walTuning" | "forceNewCluster">;

/** The opened log and snapshot files of a member, and who it is. */
export interface MemberStorage {
  readonly identity: Identity;
  readonly lock: DirectoryLock;
  readonly wal: Wal;
  readonly snapshots: SnapshotFiles;
  readonly raftLog: MemoryStorage;
  /** Where the log begins, when it begins at a snapshot. */
  readonly snapshot: Snapshot | undefined;
  /** True when the log holds nothing yet: the member has to be bootstrapped. */
  readonly fresh: boolean;
}

/** Locks the data directory and opens its log, or creates one for the identity that `create` names. */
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
    const snapshots = new SnapshotFiles(ports, { dir: paths.snapshots });
    const { maxWals, walTuning } = options;
    const tuning = {
      segmentsKept: maxWals > 0 ? maxWals : Number.POSITIVE_INFINITY,
      acceptsLostEnd: options.forceNewCluster,
      ...walTuning,
    };
    // The Go etcd locks the log, not the directory.
    if (await Wal.exists(disk, paths.wal))
      return await whenFree(ports, options.dataDir, () => reopen({ ports, paths, lock, snapshots, tuning }));
    const identity = await create();
    await syncNewDirectories(disk, paths);
    const metadata = etcdserverpb.Metadata.encode({ nodeId: identity.memberId, clusterId: identity.clusterId });
    const wal = await Wal.create(ports, { dir: paths.wal, metadata, ...tuning });
    return { identity, lock, wal, snapshots, raftLog: new MemoryStorage(), snapshot: undefined, fresh: true };
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** A directory is durable only when those that hold it are synced: what is created here must not vanish in a power cut. */
async function syncNewDirectories(disk: Disk, { member, wal }: ReturnType<typeof memberPaths>): Promise<void> {
  await disk.mkdir(parentOf(wal));
  const sync = (path: string) =>
    disk.syncDirectory(path).catch((error) => {
      // A directory that this process may not open was not made by it either.
      if (!(error instanceof DiskError && error.code === diskErrorCodes.denied)) throw error;
    });
  await Promise.all([...new Set([member, ...parentsOf(member), ...parentsOf(wal)])].map(sync));
}

/** The directories above a path, up to the root or where the process stands. */
function parentsOf(path: string): string[] {
  const parent = parentOf(path);
  return parent === path || parent === "." ? [parent] : [parent, ...parentsOf(parent)];
}

function parentOf(path: string): string {
  const slash = path.lastIndexOf("/");
  return slash < 0 ? "." : path.slice(0, slash) || "/";
}

/** How often a lock is tried that another process has. */
const lockPauseMs = 200;

/** Tries until no other process has the lock: the one before may be on its way out. */
async function whenFree<T>({ clock, log }: StoragePorts, dataDir: string, attempt: () => Promise<T>): Promise<T> {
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

interface Reopening {
  readonly ports: StoragePorts;
  readonly paths: ReturnType<typeof memberPaths>;
  readonly lock: DirectoryLock;
  readonly snapshots: SnapshotFiles;
  readonly tuning: WalTuning;
}

async function reopen(reopening: Reopening): Promise<MemberStorage> {
  const { lock, snapshots } = reopening;
  const { snapshot, opened } = (await openAtNewest(reopening)) ?? (await openAtKnown(reopening));
  const { wal, metadata, hardState, entries } = opened;
  const raftLog = new MemoryStorage();
  if (snapshot !== undefined) raftLog.applySnapshot(snapshot);
  raftLog.setHardState(hardState);
  if (entries.length > 0) raftLog.append(entries);
  const { nodeId: memberId, clusterId } = etcdserverpb.Metadata.decode(metadata);
  const fresh = snapshot === undefined && entries.length === 0;
  return { identity: { memberId, clusterId }, lock, wal, snapshots, raftLog, snapshot, fresh };
}

interface OpenedLog {
  readonly snapshot: Snapshot | undefined;
  readonly opened: OpenedWal;
}

/**
 * Reads the log once, from the newest snapshot file on. `undefined` when it does not fit: a crash came between the file and
 * its record in the log, or something is damaged.
 */
async function openAtNewest(reopening: Reopening): Promise<OpenedLog | undefined> {
  const snapshot = await reopening.snapshots.loadNewest();
  try {
    const opened = await openLog(reopening, snapshot);
    if (pointOf(snapshot).index <= opened.hardState.commit) return { snapshot, opened };
    await opened.wal.close();
    return undefined;
  } catch (error) {
    if (error instanceof WalCorruptionError) return undefined;
    throw error;
  }
}

/** Reads the whole log for the snapshots it knows, then from the newest of them that has its file; refuses what is damaged. */
async function openAtKnown(reopening: Reopening): Promise<OpenedLog> {
  const { ports, paths, snapshots } = reopening;
  const known = await Wal.validSnapshots(ports, { dir: paths.wal });
  const snapshot = await snapshots.loadNewest(known);
  try {
    return { snapshot, opened: await openLog(reopening, snapshot) };
  } catch (error) {
    throw snapshots.explain(error, { known, snapshot });
  }
}

function openLog({ ports, paths, tuning }: Reopening, snapshot: Snapshot | undefined): Promise<OpenedWal> {
  return Wal.open(ports, { dir: paths.wal, snapshot: pointOf(snapshot), ...tuning });
}

function pointOf(snapshot: Snapshot | undefined): { index: number; term: number } {
  const { index, term } = snapshot?.metadata ?? { index: 0, term: 0 };
  return { index, term };
}

/** Refuses a live store that is ahead of its log (see the invariant above), or that ends before the log begins. */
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

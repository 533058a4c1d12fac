/**
 * Backs up the v2 data of a member, as `etcdctl backup` does: the newest snapshot file and the committed v2 requests
 * after it. The copy gets new member and cluster IDs and must be started with `--force-new-cluster`, which makes it a
 * single-member cluster.
 */
import { encodeFile } from "@etcd-ts/bbolt";
import { etcdserverpb } from "@etcd-ts/proto";
import { type Entry, EntryType } from "@etcd-ts/raft";
import { ended } from "../../lib/ended.ts";
import { type DirectoryLock, type Disk, DiskError, diskErrorCodes, type Random } from "../../ports/index.ts";
import { isV2Change } from "../../state/apply/index.ts";
import { SnapshotFiles, Wal, WalCorruptionError } from "../../storage/wal/index.ts";
import { memberPaths } from "../member-paths.ts";
import { buildDirectory, type DirectoryPaths, refuseIncomplete } from "./new-directory.ts";
import type { StoragePorts } from "./open-storage.ts";

interface Backup {
  readonly from: DirectoryPaths;
  readonly to: DirectoryPaths;
}

type BackupPorts = StoragePorts & { readonly random: Random };
type SourceLog = Awaited<ReturnType<typeof readLog>>;

const liveReadsMax = 10;

/**
 * Writes the backup atomically and returns its last index. Rejects if the target already contains a member. The source
 * may be running.
 */
export async function backUpV2(ports: BackupPorts, { from, to }: Backup): Promise<number> {
  const { disk } = ports;
  const source = memberPaths(from);
  await refuseIncomplete(disk, from.dataDir);
  if (!(await Wal.exists(disk, source.wal))) throw new Error(`no WAL found in ${source.wal}`);

  const lock = await lockIfStopped(disk, from.dataDir);
  try {
    const log = await (lock === undefined ? readLiveLog(ports, from) : readLog(ports, { from, isStopped: true }));

    let lastIndex = 0;
    await buildDirectory(disk, { ...to, allowsOtherFiles: true }, async () => {
      lastIndex = await writeLog(ports, { log, to });
      await writeIndex(disk, { path: `${memberPaths(to).snapshots}/db`, lastIndex });
    });
    return lastIndex;
  } finally {
    await lock?.release();
  }
}

/**
 * Locks the data directory. Returns undefined if the member is running, or if it is Go etcd, which has no lock file to
 * check.
 */
async function lockIfStopped(disk: Disk, dataDir: string): Promise<DirectoryLock | undefined> {
  // Do not create a lock file: if root created one in Go etcd's directory, the directory's owner could no longer
  // migrate it.
  if ((await disk.stat(memberPaths({ dataDir }).lock)) === undefined) return undefined;

  try {
    return await disk.lockDirectory(dataDir);
  } catch (error) {
    if (error instanceof DiskError && error.code === diskErrorCodes.locked) return undefined;
    throw error;
  }
}

/**
 * Reads the log of a running member. Retries if the member may have appended to a file or removed it during the read.
 */
async function readLiveLog(ports: BackupPorts, from: DirectoryPaths): Promise<SourceLog> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await readLog(ports, { from, isStopped: false });
    } catch (error) {
      const isRemoved = error instanceof DiskError && error.code === diskErrorCodes.notFound;
      if (attempt === liveReadsMax || !(isRemoved || error instanceof WalCorruptionError)) throw error;
    }
  }
}

async function readLog(ports: BackupPorts, { from, isStopped }: { from: DirectoryPaths; isStopped: boolean }) {
  const { snapshots, wal: dir } = memberPaths(from);
  const files = new SnapshotFiles(ports, { dir: snapshots });
  const newest = await files.loadNewest(await Wal.validSnapshots(ports, { dir }), { isReadOnly: !isStopped });
  const snapshot = newest && { metadata: newest.metadata, data: await files.readData(newest) };

  const start = { index: newest?.metadata.index ?? 0, term: newest?.metadata.term ?? 0 };
  if (!isStopped) return { snapshot, start, ...(await Wal.read(ports, { dir, snapshot: start })) };

  // Use `Wal.open` for a stopped member because, unlike `Wal.read`, it also detects a truncated WAL.
  const { wal, hardState, entries } = await Wal.open(ports, { dir, snapshot: start });
  await wal.close();
  return { snapshot, start, hardState, entries };
}

async function writeLog(ports: BackupPorts, { log, to }: { log: SourceLog; to: DirectoryPaths }): Promise<number> {
  const { random } = ports;
  const { snapshot, start, hardState, entries } = log;
  const copy = memberPaths(to);
  const kept = entries
    .filter(({ index }) => index <= hardState.commit)
    .filter(({ type, data }) => type === EntryType.normal && data.length > 0 && isV2Change(data))
    .map((entry, at): Entry => ({ ...entry, index: start.index + 1 + at }));

  if (snapshot !== undefined) await new SnapshotFiles(ports, { dir: copy.snapshots }).save(snapshot);

  const metadata = etcdserverpb.Metadata.encode({ nodeId: random.uint64(), clusterId: random.uint64() });
  const target = await Wal.create(ports, { dir: copy.wal, metadata });
  const commit = start.index + kept.length;
  try {
    const batch = { hardState: { ...hardState, commit }, entries: kept, mustSync: true };
    await ended((done) => target.append(batch, done));
    if (snapshot !== undefined) await target.saveSnapshot({ ...snapshot.metadata });
  } finally {
    await target.close();
  }
  return commit;
}

/** Writes a database that holds only the backup's last index, which Go etcd requires. */
async function writeIndex(disk: Disk, { path, lastIndex }: { path: string; lastIndex: number }): Promise<void> {
  const key = new TextEncoder().encode("consistent_index");
  const value = new Uint8Array(8);
  new DataView(value.buffer).setBigUint64(0, BigInt(lastIndex));

  const content = [{ bucket: new TextEncoder().encode("meta"), entries: [{ key, value }] }];
  const file = await disk.open(path, "create");
  try {
    for await (const { bytes, position } of encodeFile(content)) {
      await ended((done) => file.write([bytes], position, done));
    }
    await file.sync();
  } finally {
    await file.close();
  }
}

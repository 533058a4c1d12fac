/**
 * Backs up the v2 data of a member for `etcdctl backup`. The copy is one snapshot file with the v2 tree as of the last
 * committed entry. It has no members, and new member and cluster IDs. It must be started with `--force-new-cluster`,
 * which makes it a single-member cluster.
 *
 * Go's `etcdctl` copies the v2 entries instead. Their replay then runs at other v2 indexes, and can lose writes.
 */
import { encodeFile } from "@etcd-ts/bbolt";
import { etcdserverpb, Request } from "@etcd-ts/proto";
import { emptyConfState, noNode, type Snapshot } from "@etcd-ts/raft";
import { ended } from "../../lib/ended.ts";
import {
  type Backend,
  type DirectoryLock,
  type Disk,
  DiskError,
  diskErrorCodes,
  type Random,
} from "../../ports/index.ts";
import { unsupportedExtensionIn } from "../../state/apply/index.ts";
import { namespaces, snapshotHistoryBytesMax, storedSnapshotPieces, v2Methods } from "../../state/v2/index.ts";
import { SnapshotFiles, Wal, WalCorruptionError } from "../../storage/wal/index.ts";
import { memberPaths } from "../member-paths.ts";
import { treeBytesMax } from "../snapshot/snapshotter.ts";
import { buildDirectory, type DirectoryPaths, refuseIncomplete } from "../start/new-directory.ts";
import type { StoragePorts } from "../start/open-storage.ts";
import { replayV2Tree } from "./replay-v2-tree.ts";

interface Backup {
  readonly from: DirectoryPaths;
  readonly to: DirectoryPaths;
  /** An empty backend, in which the v2 tree is built. The caller closes it. */
  readonly scratch: Backend;
  /** The kinds of extension entry that never change the v2 tree. A log with any other kind is refused. */
  readonly ignoredKinds?: readonly string[];
  /** Receives warnings for the operator. */
  readonly warn?: ((message: string) => void) | undefined;
}

type BackupPorts = StoragePorts & { readonly random: Random };
type SourceLog = Awaited<ReturnType<typeof readLog>>;

const liveReadsMax = 10;
const remedy = "use a continuous backup (--backup-url) or, except on a replica, wait for the next Raft snapshot";

/**
 * Writes the backup atomically and returns its last index. Rejects if the target already contains a member. The source
 * may be running.
 */
export async function backUpV2(ports: BackupPorts, backup: Backup): Promise<number> {
  const { disk } = ports;
  const { from, to } = backup;
  const source = memberPaths(from);
  await refuseIncomplete(disk, from.dataDir);
  if (!(await Wal.exists(disk, source.wal))) throw new Error(`no WAL found in ${source.wal}`);

  const lock = await lockIfStopped(disk, from.dataDir);
  try {
    const log = await (lock === undefined ? readLiveLog(ports, from) : readLog(ports, { from, isStopped: true }));
    await buildTree(log, backup);

    const lastIndex = Math.max(log.hardState.commit, 1);
    const term = Math.max(log.hardState.term, 1);
    await buildDirectory(disk, { ...to, allowsOtherFiles: true }, async () => {
      await writeLog(ports, backup, { index: lastIndex, term, confState: emptyConfState() });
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
  if (!isStopped) return { snapshot, ...(await Wal.read(ports, { dir, snapshot: start })) };

  // Use `Wal.open` for a stopped member because, unlike `Wal.read`, it also detects a truncated WAL.
  const { wal, hardState, entries } = await Wal.open(ports, { dir, snapshot: start });
  await wal.close();
  return { snapshot, hardState, entries };
}

/** Commits the source's v2 tree to `scratch`, without its members. Throws if the log cannot reproduce that tree. */
async function buildTree({ snapshot, hardState, entries }: SourceLog, backup: Backup): Promise<void> {
  const { scratch, ignoredKinds = [], warn = () => {} } = backup;
  if (snapshot?.data.length === 0) {
    throw new Error(
      "the newest snapshot file omits the v2 keys, because they exceed 512 MiB or the member's store was recently " +
        `replaced or repaired: ${remedy}`,
    );
  }

  const committed = entries.filter(({ index }) => index <= hardState.commit);
  const kind = unsupportedExtensionIn(committed, ignoredKinds);
  if (kind !== undefined) throw new Error(`the WAL has "${kind}" entries, which a v2 backup cannot replay: ${remedy}`);

  // Without the old members, the restored member can have any peer URL, and cannot contact the old cluster.
  const v2 = replayV2Tree(scratch, { tree: snapshot?.data, entries: committed, warn });
  for (const { key: path } of v2.peek(`${namespaces.members}/members`)?.nodes ?? []) {
    v2.apply(Request.create({ method: v2Methods.delete, path, recursive: true }));
  }
  await scratch.commit();
}

/** Writes the tree in `scratch` as a snapshot file, and a WAL that starts at that snapshot. */
async function writeLog(ports: BackupPorts, { to, scratch }: Backup, snapshot: Snapshot["metadata"]): Promise<void> {
  const { random } = ports;
  const copy = memberPaths(to);
  await new SnapshotFiles(ports, { dir: copy.snapshots }).saveStream(snapshot, treePieces(scratch));

  const metadata = etcdserverpb.Metadata.encode({ nodeId: random.uint64(), clusterId: random.uint64() });
  const wal = await Wal.create(ports, { dir: copy.wal, metadata });
  try {
    const hardState = { term: snapshot.term, vote: noNode, commit: snapshot.index };
    await wal.saveSnapshot(snapshot);
    await ended((done) => wal.append({ hardState, entries: [], mustSync: true }, done));
  } finally {
    await wal.close();
  }
}

/** Yields the committed v2 tree in etcd's format. Throws if it is too large to be restored. */
async function* treePieces(backend: Backend): AsyncGenerator<Uint8Array> {
  const view = backend.view();
  let sizeBytes = 0;
  try {
    for (const piece of storedSnapshotPieces(view, { historyBytesMax: snapshotHistoryBytesMax })) {
      sizeBytes += piece.length;
      if (sizeBytes > treeBytesMax) throw new Error("the v2 keys exceed 512 MiB: use a continuous backup instead");
      yield piece;
    }
  } finally {
    view.close();
  }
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

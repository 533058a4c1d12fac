/**
 * Backs up the v2 data of a member for `etcdctl backup`. The copy is one snapshot file with the v2 tree as of the last
 * entry of the WAL. It has no members, and new member and cluster IDs. It must be started with `--force-new-cluster`,
 * which makes it a single-member cluster.
 *
 * Go's `etcdctl` copies the v2 entries instead. Their replay then runs at other v2 indexes, and can lose writes.
 */

import { encodeFile } from "@etcd-ts/bbolt";
import { encodeText, etcdserverpb, Request } from "@etcd-ts/proto";
import { emptyConfState, noNode, type Snapshot } from "@etcd-ts/raft";
import { ended } from "../../lib/ended.ts";
import {
  type Backend,
  type BackendPair,
  type Bucket,
  buckets,
  type DirectoryLock,
  type Disk,
  DiskError,
  diskErrorCodes,
  type Random,
} from "../../ports/index.ts";
import { isV2ClientWrite, unsupportedExtensionIn } from "../../state/apply/index.ts";
import { readAppliedIndex } from "../../state/mvcc/index.ts";
import {
  firstReleaseWithoutTree,
  namespaces,
  snapshotHistoryBytesMax,
  storedSnapshotPieces,
  v2Methods,
} from "../../state/v2/index.ts";
import { SnapshotFiles, Wal, WalCorruptionError } from "../../storage/wal/index.ts";
import { entriesAfter } from "../cluster/judge-removal.ts";
import { memberPaths } from "../member-paths.ts";
import { treeBytesMax } from "../snapshot/snapshotter.ts";
import { entriesInDatabase, openDatabase } from "../start/import-database.ts";
import { buildDirectory, type DirectoryPaths, refuseIncomplete } from "../start/new-directory.ts";
import { readLog, type StoragePorts, type StoredLog } from "../start/stored-log.ts";
import { LogReplay, loadSnapshotFile, openClusterState } from "./log-replay.ts";

interface Backup {
  readonly from: DirectoryPaths;
  readonly to: DirectoryPaths;
  /** An empty backend, in which the v2 tree is built. The caller closes it. */
  readonly scratch: Backend;
  /** The kinds of extension entry that never change the v2 tree. */
  readonly ignoredKinds?: readonly string[];
  /** Returns these buckets of the source's store as of one commit, or nothing if the store cannot be read. */
  readonly peekStore?: (wanted: readonly Bucket[]) => Iterable<BackendPair>;
}

type BackupPorts = StoragePorts & { readonly random: Random };

const clusterBuckets = [buckets.cluster, buckets.members, buckets.membersRemoved, buckets.meta, buckets.v2];
const liveReadsMax = 10;
const remedy = 'use "etcdctl snapshot save" instead';

/**
 * Writes the backup atomically and returns its last index. Rejects if the target already contains a member. The source
 * may be running.
 */
export async function backUpV2(ports: BackupPorts, backup: Backup): Promise<number> {
  const { disk } = ports;
  const { from, to, scratch, peekStore } = backup;
  const source = memberPaths(from);
  await refuseIncomplete(disk, from.dataDir);
  if (!(await Wal.exists(disk, source.wal))) throw new Error(`no WAL found in ${source.wal}`);

  const lock = await lockIfStopped(disk, from.dataDir);
  try {
    // Read the store first, so that the log of a running member is not older than it.
    for (const { bucket, key, value } of peekStore?.(clusterBuckets) ?? []) scratch.put(bucket, key, value);
    await scratch.commit();
    const log = await (lock === undefined ? readLiveLog(ports, from) : readLog(ports, from));
    if (lock !== undefined && log.loss !== undefined) throw log.loss;

    const lastIndex = await buildTree(disk, log, backup);

    const term = Math.max(log.raftLog.initialState().hardState.term, 1);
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
async function readLiveLog(ports: BackupPorts, from: DirectoryPaths): ReturnType<typeof readLog> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await readLog(ports, from);
    } catch (error) {
      const isRemoved = error instanceof DiskError && error.code === diskErrorCodes.notFound;
      if (attempt === liveReadsMax || !(isRemoved || error instanceof WalCorruptionError)) throw error;
    }
  }
}

/**
 * Brings the v2 tree in `scratch` up to the last entry, removes its members, and returns that entry's index.
 * Throws if the source cannot reproduce the tree.
 */
async function buildTree(disk: Disk, log: StoredLog, backup: Backup): Promise<number> {
  const { scratch, ignoredKinds = [] } = backup;
  const { raftLog } = log;
  const storeIndex = readAppliedIndex(scratch);
  const hasStore = storeIndex >= Math.max(raftLog.firstIndex() - 1, 1);
  const { state, index } = hasStore
    ? { state: openClusterState(scratch), index: storeIndex }
    : await rebuildFromSnapshot(disk, log, backup);

  // Include uncommitted entries, because a write is acknowledged before its commit index is in the WAL.
  const entries = [...entriesAfter(raftLog, index)];
  const kind = unsupportedExtensionIn(entries, ignoredKinds);
  if (kind === undefined) {
    new LogReplay(state).apply(entries);
  } else if (!hasStore || entries.some(isV2ClientWrite)) {
    // Otherwise this is a replica, which lags behind its primary anyway. Its store alone is a state of the primary.
    throw new Error(`the WAL has "${kind}" entries, which a v2 backup cannot replay: ${remedy}`);
  }

  // Without the old members, the restored member can have any peer URL, and cannot contact the old cluster.
  for (const { key: path } of state.v2.peek(`${namespaces.members}/members`)?.nodes ?? []) {
    state.v2.apply(Request.create({ method: v2Methods.delete, path, recursive: true }));
  }
  await scratch.commit();
  return Math.max(raftLog.lastIndex(), index, 1);
}

/** Returns the state of a source without a usable store, such as Go etcd, and the last index that it contains. */
async function rebuildFromSnapshot(disk: Disk, log: StoredLog, { from, scratch }: Backup) {
  await scratch.replace((async function* () {})());
  const state = await loadSnapshotFile(log, scratch);
  const { membership, v2 } = state;

  if (log.snapshot !== undefined) {
    if (v2.index === 0) throw new Error(`the store is unreadable, and the snapshot file omits the v2 keys: ${remedy}`);

    // Snapshot files omit a recent cluster version, on which the renumbering of the v2 index depends.
    if (membership.clusterVersion === undefined) membership.setClusterVersion(firstReleaseWithoutTree);

    // The tree of a 0.x cluster has no members.
    for (const id of log.snapshot.metadata.confState.voters.filter((id) => membership.member(id) === undefined))
      membership.apply({ type: "add", member: { id, name: "", peerUrls: [], clientUrls: [], isLearner: false } });
  }

  const database = await openDatabase(disk, `${memberPaths(from).snapshots}/db`).catch(() => undefined);
  const entries = database ? await entriesInDatabase(log.raftLog, database).finally(() => database.file.close()) : [];
  new LogReplay(state).apply(entries);
  return { state, index: entries.at(-1)?.index ?? 0 };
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
      if (sizeBytes > treeBytesMax) throw new Error(`the v2 keys exceed 512 MiB: ${remedy}`);
      yield piece;
    }
  } finally {
    view.close();
  }
}

/** Writes a database that holds only the backup's last index, which Go etcd requires. */
async function writeIndex(disk: Disk, { path, lastIndex }: { path: string; lastIndex: number }): Promise<void> {
  const key = encodeText("consistent_index");
  const value = new Uint8Array(8);
  new DataView(value.buffer).setBigUint64(0, BigInt(lastIndex));

  const content = [{ bucket: encodeText("meta"), entries: [{ key, value }] }];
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

/** The one reader of a data directory's log: it finds the newest usable Raft snapshot, and reads the WAL from there. */
import { etcdserverpb } from "@etcd-ts/proto";
import { MemoryStorage, type Snapshot } from "@etcd-ts/raft";
import {
  SnapshotFiles,
  type SnapshotPoint,
  Wal,
  type WalContent,
  WalCorruptionError,
  type WalTuning,
} from "../../storage/wal/index.ts";
import type { MemberOptions, MemberPorts } from "../member-options.ts";
import { memberPaths } from "../member-paths.ts";

/** The member ID and cluster ID. They are written to the WAL when it is created and never change. */
export interface Identity {
  readonly memberId: bigint;
  readonly clusterId: bigint;
}

/** The ports needed to open a member's storage. */
export type StoragePorts = Pick<MemberPorts, "disk" | "clock" | "log" | "metrics">;

/** The identity and the log in a data directory. */
export interface StoredLog {
  readonly identity: Identity;
  readonly snapshots: SnapshotFiles;
  /** The snapshot that the log starts from, if any. `snapshots` reads its data. */
  readonly snapshot: Snapshot | undefined;
  readonly raftLog: MemoryStorage;
}

type Directories = Pick<MemberOptions, "dataDir" | "walDir">;

/** Reads the log, and writes nothing. See `Wal.read` for `loss`, and for the errors that a running member can cause. */
export async function readLog(
  ports: StoragePorts,
  directories: Directories,
): Promise<StoredLog & { readonly loss: WalCorruptionError | undefined }> {
  const { log, content } = await load(ports, directories, { isReadOnly: true, read: (at) => Wal.read(ports, at) });
  return { ...log, loss: content.loss };
}

/** Reads the log, repairs what a crash has left, and opens the WAL for appending. The caller closes the WAL. */
export async function openLog(
  ports: StoragePorts,
  directories: Directories,
  tuning: WalTuning = {},
): Promise<StoredLog & { readonly wal: Wal }> {
  const read = (at: WalStart) => Wal.open(ports, { ...at, ...tuning });
  const { log, content } = await load(ports, directories, { isReadOnly: false, read });
  return { ...log, wal: content.wal };
}

interface WalStart {
  readonly dir: string;
  readonly snapshot: SnapshotPoint;
}

async function load<Content extends WalContent & { readonly wal?: Wal }>(
  ports: StoragePorts,
  directories: Directories,
  { isReadOnly, read }: { readonly isReadOnly: boolean; read(at: WalStart): Promise<Content> },
): Promise<{ log: StoredLog; content: Content }> {
  const paths = memberPaths(directories);
  const snapshots = new SnapshotFiles(ports, { dir: paths.snapshots });
  const readFrom = (snapshot: Snapshot | undefined) =>
    read({ dir: paths.wal, snapshot: snapshot?.metadata ?? { index: 0, term: 0 } });

  // Usually the WAL records the newest snapshot file, and is read only once.
  let snapshot = await snapshots.loadNewest(undefined, { isReadOnly });
  let content = await readFrom(snapshot).catch((error: unknown) => {
    if (error instanceof WalCorruptionError) return undefined;
    throw error;
  });

  // After corruption, or a crash between writing that file and recording it, search the WAL for snapshot records.
  if (content === undefined || (snapshot?.metadata.index ?? 0) > content.hardState.commit) {
    await content?.wal?.close();
    const known = await Wal.validSnapshots(ports, { dir: paths.wal });
    snapshot = await snapshots.loadNewest(known, { isReadOnly });
    content = await readFrom(snapshot).catch((error: unknown) => {
      throw snapshots.explain(error, { known, snapshot });
    });
  }

  const raftLog = new MemoryStorage();
  if (snapshot !== undefined) raftLog.applySnapshot(snapshot);
  raftLog.setHardState(content.hardState);
  if (content.entries.length > 0) raftLog.append(content.entries);

  const { nodeId: memberId, clusterId } = etcdserverpb.Metadata.decode(content.metadata);
  return { log: { identity: { memberId, clusterId }, snapshots, snapshot, raftLog }, content };
}

/**
 * Backs up the v2 data of a stopped member, as `etcdctl backup` does: the newest snapshot file and the committed v2 requests
 * after it. The copy gets new member and cluster IDs and must be started with `--force-new-cluster`, which makes it a
 * single-member cluster.
 */
import { encodeFile } from "@etcd-ts/bbolt";
import { etcdserverpb } from "@etcd-ts/proto";
import { type Entry, EntryType } from "@etcd-ts/raft";
import { isV2Change } from "../../apply/index.ts";
import { ended } from "../../lib/ended.ts";
import type { Disk, Random } from "../../ports/index.ts";
import { SnapshotFiles, Wal } from "../../wal/index.ts";
import { memberPaths } from "../member-options.ts";
import { buildDirectory, type DirectoryPaths, refuseIncomplete } from "./new-directory.ts";
import type { StoragePorts } from "./open-storage.ts";

interface Backup {
  readonly from: DirectoryPaths;
  readonly to: DirectoryPaths;
}

type BackupPorts = StoragePorts & { readonly random: Random };

/** Writes the backup atomically and returns its last index. Rejects if the member is running or the target already contains a member. */
export async function backUpV2(ports: BackupPorts, { from, to }: Backup): Promise<number> {
  const { disk } = ports;
  const source = memberPaths(from);
  await refuseIncomplete(disk, from.dataDir);
  if (!(await Wal.exists(disk, source.wal))) throw new Error(`no WAL found in ${source.wal}`);
  const lock = await disk.lockDirectory(from.dataDir);
  try {
    let lastIndex = 0;
    await buildDirectory(disk, { ...to, allowsOtherFiles: true }, async () => {
      lastIndex = await copyLog(ports, { from, to });
      await writeIndex(disk, { path: `${memberPaths(to).snapshots}/db`, lastIndex });
    });
    return lastIndex;
  } finally {
    await lock.release();
  }
}

async function copyLog(ports: BackupPorts, { from, to }: Backup): Promise<number> {
  const { random } = ports;
  const [source, copy] = [memberPaths(from), memberPaths(to)];
  const files = new SnapshotFiles(ports, { dir: source.snapshots });
  const snapshot = await files.loadNewest(await Wal.validSnapshots(ports, { dir: source.wal }));
  const start = { index: snapshot?.metadata.index ?? 0, term: snapshot?.metadata.term ?? 0 };
  const { wal, hardState, entries } = await Wal.open(ports, { dir: source.wal, snapshot: start });
  await wal.close();
  const kept = entries
    .filter(({ index }) => index <= hardState.commit)
    .filter(({ type, data }) => type === EntryType.normal && data.length > 0 && isV2Change(data))
    .map((entry, at): Entry => ({ ...entry, index: start.index + 1 + at }));
  if (snapshot !== undefined) {
    const data = await files.readData(snapshot);
    await new SnapshotFiles(ports, { dir: copy.snapshots }).save({ metadata: snapshot.metadata, data });
  }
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

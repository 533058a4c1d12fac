/**
 * Saves a snapshot of a stopped member's data directory. After a crash the store lacks the last writes, which are only
 * in the WAL. They are applied to a temporary copy of the store, so the member can still be restarted.
 *
 * All entries of the WAL are applied, because its commit index is not synced before a write is acknowledged. An entry
 * that was never committed is a write whose client got no response.
 */

import type { Entry } from "@etcd-ts/raft";
import { atOnce } from "../../lib/slices.ts";
import type { Backend, DiskFile, OpenDigest } from "../../ports/index.ts";
import { snapshotPrefixesOf } from "../../state/apply/index.ts";
import { Membership } from "../../state/membership/index.ts";
import { readAppliedIndex } from "../../state/mvcc/index.ts";
import { ShortWalError, Wal } from "../../storage/wal/index.ts";
import { entriesAfter } from "../cluster/judge-removal.ts";
import type { MemberOptions, MemberPorts } from "../member-options.ts";
import { memberPaths } from "../member-paths.ts";
import { snapshotFileContent } from "../snapshot/snapshot-file.ts";
import { decodeContent, encodeContent } from "../snapshot/store-content.ts";
import { closeState, type StatePorts } from "../start/member-state.ts";
import { isJournalDirectory, missingLog } from "../start/missing-log.ts";
import { readLog } from "../start/stored-log.ts";
import { LogReplay, openOfflineState } from "./log-replay.ts";
import { replaceDatabase } from "./replace-database.ts";

type SnapshotPorts = StatePorts & Pick<MemberPorts, "disk" | "openBackend"> & { readonly openDigest: OpenDigest };

/** The directory to read, and the snapshot file to write. */
export interface SnapshotExport extends Pick<MemberOptions, "dataDir" | "walDir"> {
  readonly path: string;
  /** Whether to save the store alone, for a directory whose WAL is lost or corrupt. */
  readonly skipsWal: boolean;
}

const readBytes = 1024 * 1024;

/**
 * Writes a snapshot with its checksum, and returns the number of entries that came from the WAL. The caller must hold
 * the directory lock and close the backend. The snapshot's directory needs room for two copies of the store.
 */
export async function exportSnapshot(
  ports: SnapshotPorts,
  { options, backend }: { readonly options: SnapshotExport; readonly backend: Backend },
): Promise<number> {
  const { disk } = ports;
  const hasWal = !options.skipsWal && !(await isJournalDirectory(disk, options));
  const tail = hasWal ? await readTail(ports, { options, index: readAppliedIndex(backend) }) : [];
  if (tail.length === 0) return writeSnapshot(ports, { backend, path: options.path }).then(() => 0);

  const scratch = `${options.path}.${ports.random.uint64().toString(16)}.tmp`;
  const copy = ports.openBackend(scratch);
  try {
    await copy.replace(decodeContent(encodeContent(backend.view())));
    await replay(ports, { backend: copy, entries: tail });
    await writeSnapshot(ports, { backend: copy, path: options.path });
    return tail.length;
  } finally {
    await copy.close();
    await disk.remove(scratch);
  }
}

/** Returns the WAL's entries after the store's applied index. */
async function readTail(
  ports: SnapshotPorts,
  { options, index }: { readonly options: SnapshotExport; readonly index: number },
): Promise<readonly Entry[]> {
  const { wal: dir, store } = memberPaths(options);
  if (!(await Wal.exists(ports.disk, dir))) throw missingLog({ path: store, wal: dir });

  // A short WAL is an older copy, such as that of a running member, and its entries are valid.
  const { raftLog, loss } = await readLog(ports, options);
  if (loss !== undefined && !(loss instanceof ShortWalError)) throw loss;
  if (index < raftLog.firstIndex() - 1) throw unfinishedInstall();

  return entriesAfter(raftLog, index);
}

function unfinishedInstall(): Error {
  return new Error("the member stopped while it was installing a snapshot: start it once, stop it, and export again");
}

async function replay(
  ports: SnapshotPorts,
  { backend, entries }: { readonly backend: Backend; readonly entries: readonly Entry[] },
): Promise<void> {
  const state = openOfflineState(ports, backend);
  function* applicable(): Generator<Entry> {
    for (const entry of entries) {
      if (state.extensions.blocksEntries) throw unfinishedInstall();
      yield entry;
      state.store.setApplied(entry.index, entry.term);
    }
  }

  try {
    new LogReplay(state).apply(applicable());
    await state.auth.clearPasswords.settled();
    await backend.commit();
  } finally {
    closeState(state);
  }
}

/** Writes the committed content of a store to a temporary file, fsyncs it and renames it to `path`. */
async function writeSnapshot(
  { disk, openDigest, extensions }: SnapshotPorts,
  { backend, path }: { readonly backend: Backend; readonly path: string },
): Promise<void> {
  const { clusterVersion } = new Membership({ backend });
  const view = backend.view();

  try {
    const extensionPrefixes = snapshotPrefixesOf(extensions);
    const content = atOnce(snapshotFileContent({ view, clusterVersion, extensionPrefixes }));

    const finish = (file: DiskFile) => appendChecksum(file, openDigest);
    await replaceDatabase(disk, { path, partial: `${path}.part`, finish }, content);
  } finally {
    view.close();
  }
}

async function appendChecksum(file: DiskFile, openDigest: OpenDigest): Promise<void> {
  const digest = openDigest();
  const buffer = new Uint8Array(readBytes);
  let position = 0;
  for (let length = await file.read(buffer, 0); length > 0; length = await file.read(buffer, position)) {
    digest.update(buffer.subarray(0, length));
    position += length;
  }

  file.writeNow([digest.finish()], position);
}

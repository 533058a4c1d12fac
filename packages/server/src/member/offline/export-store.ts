/**
 * Converts a stopped member's data directory so that Go etcd can start on it. The WAL and snapshot files already use
 * etcd's format; only the backend needs converting. Each step is durable before the next:
 *
 * 1. Write a `.snap` file at the store's applied index.
 * 2. Rewrite the later entries in the form that the target release reads.
 * 3. Record the snapshot in the WAL.
 * 4. Write the store as a bbolt database to a temporary file.
 * 5. Rename it over any older database.
 *
 * The snapshot record makes etcd reject the directory until the new database exists, so etcd never starts from an older
 * one. No step loses data, and this server can be restarted on the directory instead.
 */

import { type Entry, EntryType } from "@etcd-ts/raft";
import { compareMinor } from "../../lib/compare-minor.ts";
import { ended } from "../../lib/ended.ts";
import type { Backend, BackendView } from "../../ports/index.ts";
import { type Extension, entriesForRelease, isV2Change, unsupportedExtensionIn } from "../../state/apply/index.ts";
import { Membership } from "../../state/membership/index.ts";
import { readAppliedIndex, readAppliedTerm } from "../../state/mvcc/index.ts";
import { namespaces, storedSnapshotPieces, V2Store } from "../../state/v2/index.ts";
import { storageVersionOf } from "../../storage/bolt/index.ts";
import { Wal, type WalBatch } from "../../storage/wal/index.ts";
import { entriesAfter } from "../cluster/judge-removal.ts";
import type { MemberOptions } from "../member-options.ts";
import { memberPaths } from "../member-paths.ts";
import { readConfState } from "../requests/conf-state-record.ts";
import { missingLog } from "../start/missing-log.ts";
import { openLog, type StoragePorts } from "../start/stored-log.ts";
import { replaceDatabase } from "./replace-database.ts";

/** The directories to export, and whether v2 keys may be dropped if the target release does not support them. */
export interface ExportOptions extends Pick<MemberOptions, "dataDir" | "walDir"> {
  readonly dropsV2: boolean;
}

/** The exported database file and the cluster version (such as `3.7.0`; undefined if it was never set). */
export interface ExportedStore {
  readonly path: string;
  readonly clusterVersion: string | undefined;
  /** Warnings about the extensions whose state was left out of the export, because Go etcd does not support them. */
  readonly warnings: readonly string[];
}

/** The protobuf tag of the field `lease_checkpoint`, which is the first byte of a lease checkpoint entry. */
const leaseCheckpointTag = 0x5a;
/** The first etcd release without v2 keys. It and later releases exit if they find any. */
const firstWithoutV2 = "3.6.0";
/** The target release if the cluster version has not been set yet. */
const oldestRelease = "3.4.0";
/**
 * Name of the temporary database file. At startup, etcd removes files that start with `tmp`, and this server removes
 * those that contain `.store`.
 */
const partialName = "tmp.db.store";

/**
 * Exports the store for the etcd release that matches the cluster version. Throws if that release could not start or
 * would lose data. The caller must hold the directory lock and close the backend.
 */
export async function exportStore(
  ports: StoragePorts & { readonly extensions: readonly Extension[] },
  { options, backend }: { readonly options: ExportOptions; readonly backend: Backend },
): Promise<ExportedStore> {
  const { store, wal } = memberPaths(options);
  if (!(await Wal.exists(ports.disk, wal))) throw missingLog({ path: store, wal });

  const { clusterVersion } = new Membership({ backend });
  const release = clusterVersion ?? oldestRelease;
  const view = backend.view();
  try {
    const guardsV2 = !options.dropsV2 && compareMinor(release, firstWithoutV2) >= 0;
    if (guardsV2 && (V2Store.open({ backend }).peek(namespaces.keys)?.nodes ?? []).length > 0) {
      const [major, minor] = release.split(".");
      const reason = `the store contains v2 keys, which etcd ${major}.${minor} does not support`;
      throw new Error(`${reason}: delete them first, or omit them with --drop-v2`);
    }

    const reports = ports.extensions.map((extension) => extension.export?.(backend) ?? {});
    const rejectsWrites = reports.some((report) => report.rejectsWrites === true);
    await shortenLog(ports, { options, view, release, guardsV2, rejectsWrites });

    const path = `${memberPaths(options).snapshots}/db`;
    const target = { path, partial: `${memberPaths(options).snapshots}/${partialName}` };
    await replaceDatabase(ports.disk, target, {
      view,
      storageVersion: storageVersionOf(clusterVersion),
      extensionPrefixes: [],
      dropsLeaseCheckpoints: true,
    });

    return { path, clusterVersion, warnings: reports.flatMap(({ warning }) => warning ?? []) };
  } finally {
    view.close();
  }
}

interface LogReader {
  readonly options: ExportOptions;
  readonly view: BackendView;
  readonly release: string;
  /** Whether to fail instead of dropping v2 data. */
  readonly guardsV2: boolean;
  /**
   * Whether the entries after the store's index may contain writes that an extension rejects but Go etcd would apply.
   */
  readonly rejectsWrites: boolean;
}

/** Snapshots the log at the store's applied index, and rewrites the later entries for the target release. */
async function shortenLog(
  ports: StoragePorts,
  { options, view, release, guardsV2, rejectsWrites }: LogReader,
): Promise<void> {
  const index = readAppliedIndex(view);
  const term = readAppliedTerm(view);
  const confState = readConfState(view);
  const { wal, snapshots, raftLog } = await openLog(ports, options);
  const { hardState } = raftLog.initialState();
  const append = (batch: Pick<WalBatch, "hardState" | "entries">) =>
    ended((done) => wal.append({ ...batch, mustSync: true }, done));

  try {
    const rest = [...entriesAfter(raftLog, index)];
    const isWhole = index >= raftLog.firstIndex() - 1 && index <= raftLog.lastIndex() && confState !== undefined;
    const needsThisServer = (rejectsWrites && rest.length > 0) || unsupportedExtensionIn(rest, []) !== undefined;
    if (!isWhole || needsThisServer || rest.some(isLeaseCheckpoint) || (guardsV2 && rest.some(changesV2))) {
      throw new Error(
        "the store is behind the WAL: start the member, wait until it serves clients, stop it, and export again",
      );
    }

    const metadata = { index, term, confState };
    await snapshots.saveStream(metadata, piecesOf(storedSnapshotPieces(view, { release })));

    // A snapshot is valid only if the WAL's commit index covers it.
    const committed = { ...hardState, commit: Math.max(hardState.commit, index) };
    const readable = entriesForRelease(rest, release) ?? rest;
    await append({ hardState: committed, entries: readable === rest ? [] : readable });
    if (index >= raftLog.firstIndex()) await wal.saveSnapshot(metadata);
  } finally {
    await wal.close();
  }
}

function isLeaseCheckpoint({ type, data }: Entry): boolean {
  return type === EntryType.normal && data[0] === leaseCheckpointTag;
}

function changesV2({ type, data }: Entry): boolean {
  return type === EntryType.normal && data.length > 0 && isV2Change(data);
}

async function* piecesOf(pieces: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield* pieces;
}

/**
 * The way back to Go's etcd: makes it start on the directory of a member that does not run. Log and snapshot files are in etcd's form
 * already; what it cannot read is the live store. Each step is durable before the next:
 *
 *   .snap file at the store's last entry → the entries behind it, as the release reads them → record of the snapshot in the log
 *   → the store as etcd's database, beside an older one → renamed over it
 *
 * The record makes etcd refuse the directory until the database is there, so it never goes on from an older one. The member itself loses
 * nothing at any step, and may be started again instead.
 */
import { type Entry, EntryType } from "@etcd-ts/raft";
import { entriesForRelease, isV2Change } from "../../apply/index.ts";
import { storageVersionOf, writeDatabase } from "../../bolt/index.ts";
import { compareMinor } from "../../lib/compare-minor.ts";
import { ended } from "../../lib/ended.ts";
import { Membership } from "../../membership/index.ts";
import { readAppliedIndex, readAppliedTerm } from "../../mvcc/index.ts";
import type { Backend, BackendView } from "../../ports/index.ts";
import { namespaces, storedSnapshotPieces, V2Store } from "../../v2/index.ts";
import { SnapshotFiles, Wal, type WalBatch } from "../../wal/index.ts";
import { type MemberOptions, memberPaths } from "../member-options.ts";
import { readConfState } from "../requests/conf-state-record.ts";
import { missingLog } from "./missing-log.ts";
import type { StoragePorts } from "./open-storage.ts";

/** The directories to export from, and whether keys of API 2 may be lost where the release has none. */
export interface ExportOptions extends Pick<MemberOptions, "dataDir" | "walDir"> {
  readonly dropsV2: boolean;
}

/** A database file that was written, and the version of the cluster: `3.7.0`, or undefined when it never had one. */
export interface ExportedStore {
  readonly path: string;
  readonly clusterVersion: string | undefined;
}

/** Releases from this one on have no keys of API 2, and end when they find some. */
const firstWithoutV2 = "3.6.0";
/** Stands for a cluster that has not agreed on a version yet. */
const oldestRelease = "3.4.0";
/** Etcd removes what begins with `tmp` at its start, this server what has `.store` in its name. */
const partialName = "tmp.db.store";

/**
 * Writes what etcd needs, in the release that the cluster's version names. Throws when it could not start, or would lose something.
 * The caller has locked the directory, and closes the backend.
 */
export async function exportStore(
  ports: StoragePorts,
  { options, backend }: { readonly options: ExportOptions; readonly backend: Backend },
): Promise<ExportedStore> {
  const { store, wal } = memberPaths(options);
  if (!(await Wal.exists(ports.disk, wal))) throw missingLog({ path: store, wal });
  const { clusterVersion } = new Membership({ backend, maxLearners: Number.POSITIVE_INFINITY });
  const release = clusterVersion ?? oldestRelease;
  const view = backend.view();
  try {
    const guardsV2 = !options.dropsV2 && compareMinor(release, firstWithoutV2) >= 0;
    if (guardsV2 && (V2Store.open({ backend }).peek(namespaces.keys)?.nodes ?? []).length > 0) {
      const [major, minor] = release.split(".");
      const reason = `the store contains v2 keys, which etcd ${major}.${minor} does not support`;
      throw new Error(`${reason}: delete them first, or omit them with --drop-v2`);
    }
    await shortenLog(ports, { options, view, release, guardsV2 });
    const path = `${memberPaths(options).snapshots}/db`;
    await replaceDatabase(ports, path, { view, storageVersion: storageVersionOf(clusterVersion) });
    return { path, clusterVersion };
  } finally {
    view.close();
  }
}

interface LogReader {
  readonly options: ExportOptions;
  readonly view: BackendView;
  readonly release: string;
  /** Whether what would be lost of API 2 is refused. */
  readonly guardsV2: boolean;
}

/** Makes the log begin behind the last entry of the store, for a reader of this release. */
async function shortenLog(ports: StoragePorts, { options, view, release, guardsV2 }: LogReader): Promise<void> {
  const { wal: dir, snapshots } = memberPaths(options);
  const [index, term, confState] = [readAppliedIndex(view), readAppliedTerm(view), readConfState(view)];
  const files = new SnapshotFiles(ports, { dir: snapshots });
  const newest = (await files.loadNewest(await Wal.validSnapshots(ports, { dir })))?.metadata;
  const start = { index: newest?.index ?? 0, term: newest?.term ?? 0 };
  const { wal, hardState, entries } = await Wal.open(ports, { dir, snapshot: start });
  const append = (batch: Pick<WalBatch, "hardState" | "entries">) =>
    ended((done) => wal.append({ ...batch, mustSync: true }, done));
  try {
    const rest = entries.slice(index - start.index);
    const isWhole = index >= start.index && index <= start.index + entries.length && confState !== undefined;
    if (!isWhole || (guardsV2 && rest.some(changesV2))) {
      throw new Error(
        "the store is behind the WAL: start the member, wait until it serves clients, stop it, and export again",
      );
    }
    const metadata = { index, term, confState };
    await files.saveStream(metadata, piecesOf(storedSnapshotPieces(view, { release })));
    // A snapshot counts only when the log says that what it covers is committed.
    const committed = { ...hardState, commit: Math.max(hardState.commit, index) };
    const readable = entriesForRelease(rest, release) ?? rest;
    await append({ hardState: committed, entries: readable === rest ? [] : readable });
    if (index > start.index) await wal.saveSnapshot(metadata);
  } finally {
    await wal.close();
  }
}

function changesV2({ type, data }: Entry): boolean {
  return type === EntryType.normal && data.length > 0 && isV2Change(data);
}

async function* piecesOf(pieces: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield* pieces;
}

/** Writes a whole file beside the one it takes the place of. */
async function replaceDatabase(
  { disk }: Pick<StoragePorts, "disk">,
  path: string,
  content: Parameters<typeof writeDatabase>[0],
): Promise<void> {
  const dir = path.slice(0, path.lastIndexOf("/"));
  const partial = `${dir}/${partialName}`;
  const file = await disk.open(partial, "create");
  try {
    for (const _ of writeDatabase(content, { write: (bytes, position) => file.writeNow([bytes], position) }));
    await file.sync();
  } catch (error) {
    await disk.remove(partial);
    throw error;
  } finally {
    await file.close();
  }
  await disk.rename(partial, path);
  await disk.syncDirectory(dir);
}

/**
 * Imports the data directory of an etcd 3.4 to 3.7 member. The WAL and snapshot files are used as they are; the
 * database, `member/snap/db`, is imported into the backend. The `.snap` file and the database are at different log
 * indexes:
 *
 * - The `.snap` file provides the v2 tree and the members.
 * - Entries between it and the database's index are replayed for the v2 tree and the members only.
 * - Entries after the database's index are applied normally.
 *
 * The database is never modified. The applied index is written last, so an interrupted import leaves an invalid store
 * and starts over. `stale-databases.ts` removes the database once the store has been opened.
 */

import { BoltCorruptionError, BoltFile } from "@etcd-ts/bbolt";
import { type Entry, emptyConfState, type MemoryStorage } from "@etcd-ts/raft";
import { successor } from "../../lib/bytes.ts";
import { compareMinor } from "../../lib/compare-minor.ts";
import {
  type Backend,
  type BackendPair,
  type Bucket,
  buckets,
  type DiskFile,
  type PairSlice,
  SlicedPairs,
  sliced,
} from "../../ports/index.ts";
import { ClusterReplay, type Extension, snapshotPrefixesOf } from "../../state/apply/index.ts";
import { Membership, type ReadonlyMember } from "../../state/membership/index.ts";
import { appliedPairs, readAppliedIndex } from "../../state/mvcc/index.ts";
import { firstReleaseWithoutTree, recordIndexMarker, V2Store } from "../../state/v2/index.ts";
import { readDatabase, readV2Summary, UnsupportedDatabaseError } from "../../storage/bolt/index.ts";
import type { LocalPorts, MemberOptions, MemberPorts } from "../member-options.ts";
import { memberPaths } from "../member-paths.ts";
import { writeConfState } from "../requests/conf-state-record.ts";
import { writeRefused } from "../requests/refused-changes.ts";
import { takeMembers } from "./members-in-tree.ts";
import { missingLog } from "./missing-log.ts";
import type { MemberStorage } from "./open-storage.ts";

/** The opened data directory to import from. */
export interface DatabaseImport {
  readonly ports: Pick<LocalPorts, "disk" | "log" | "extensions">;
  readonly options: Pick<MemberOptions, "dataDir" | "walDir" | "maxLearners" | "version">;
  readonly storage: MemberStorage;
  readonly backend: Backend;
}

/** An open bbolt database of Go etcd, and its applied index. */
export interface FoundDatabase {
  readonly path: string;
  readonly file: DiskFile;
  readonly database: BoltFile;
  readonly appliedIndex: number;
}

/** Maximum number of entries in one read from the store or the log. */
const pageEntries = 1000;

/**
 * Imports etcd's database into the backend, if there is one, and returns whether it did. After an import the backend is
 * closed, and the caller must reopen it. An existing store is replaced if the database is newer, and otherwise it
 * is kept. Throws if the database cannot be imported completely; the next import discards any partial data.
 */
export async function importDatabase({ ports, options, storage, backend }: DatabaseImport): Promise<boolean> {
  const storeIndex = readAppliedIndex(backend);
  const isUsable = storeIndex >= Math.max(storage.raftLog.firstIndex() - 1, 1);
  const found = isUsable
    ? await findNewerDatabase({ ports, options, storage }, storeIndex)
    : await findDatabase(ports.disk, options, storage);
  if (found === undefined) return false;

  const { path, file, database, appliedIndex } = found;
  ports.log.info("importing the bbolt database of Go etcd", { path, "consistent-index": appliedIndex });

  try {
    await checkVersion(found, options.version);
    const term = storage.raftLog.term(appliedIndex);
    if (typeof term === "string") {
      const lastIndex = storage.raftLog.lastIndex();
      throw new Error(
        `${path} is at applied index ${appliedIndex} but the WAL ends at ${lastIndex}: log segments are missing`,
      );
    }

    if (term <= 1 && (await readV2Summary(database)) !== undefined)
      ports.log.warn(
        "Go's restore tool left out the snapshot's v2 data: to keep it, restore with the etcdutl of etcd-ts",
      );

    // Discard the remains of an interrupted import. They are not valid without the applied index, which is written
    // last.
    await backend.replace(nothing());
    await replayCluster({ storage, options, backend, appliedIndex });
    await takeClusterRecords(database, backend);
    await backend.commit();
    await markImportedTree(backend);
    await backend.replace(
      new SlicedPairs(contentOf(database, { backend, applied: { index: appliedIndex, term } }, ports.extensions)),
    );
  } catch (error) {
    throw explained(error, path);
  } finally {
    await file.close();
  }

  await backend.close();
  ports.log.info("imported the database", { path });
  return true;
}

/**
 * Throws if a directory without a WAL has a non-empty database. Bootstrapping a new member there would silently ignore
 * that data. Most likely the WAL is in another directory.
 */
export async function refuseDatabaseWithoutLog(
  { disk }: Pick<MemberPorts, "disk">,
  options: Pick<MemberOptions, "dataDir" | "walDir">,
): Promise<void> {
  const { snapshots, wal } = memberPaths(options);
  const found = await openDatabase(disk, `${snapshots}/db`);
  await found?.file.close();
  if (found === undefined || found.appliedIndex === 0) return;
  throw missingLog({ path: found.path, wal });
}

/**
 * Finds the database that matches the log. If etcd crashed while installing a snapshot from its leader, `db` is older
 * than the newest snapshot, and the right database is the `.snap.db` file named after that snapshot's index.
 */
async function findDatabase(
  disk: MemberPorts["disk"],
  options: DatabaseImport["options"],
  { raftLog }: DatabaseImport["storage"],
): Promise<FoundDatabase | undefined> {
  const dir = memberPaths(options).snapshots;
  const snapshotIndex = raftLog.firstIndex() - 1;
  const received = `${snapshotIndex.toString(16).padStart(16, "0")}.snap.db`;
  for (const name of ["db", received]) {
    const found = await openDatabase(disk, `${dir}/${name}`);
    // Skip a database that is older than the snapshot. Also skip one with applied index 0, because the log then
    // contains everything.
    if (found !== undefined && found.appliedIndex >= Math.max(snapshotIndex, 1)) return found;
    await found?.file.close();
  }

  return undefined;
}

/**
 * Returns an intact Go etcd database whose applied index is past the backend's and within the log, or else undefined.
 * In that case log replay updates the store.
 */
async function findNewerDatabase(
  { ports, options, storage }: Omit<DatabaseImport, "backend">,
  storeIndex: number,
): Promise<FoundDatabase | undefined> {
  const found = await findDatabase(ports.disk, options, storage).catch(() => undefined);
  if (found === undefined) return undefined;

  const isNewer = found.appliedIndex > storeIndex && found.appliedIndex <= storage.raftLog.lastIndex();
  if (
    isNewer &&
    (await found.database.check().then(
      () => true,
      () => false,
    ))
  )
    return found;

  await found.file.close();
  return undefined;
}

/**
 * Opens a database if the file exists; the caller closes it. Throws if its meta pages or its consistent index cannot be
 * read.
 */
export async function openDatabase(disk: MemberPorts["disk"], path: string): Promise<FoundDatabase | undefined> {
  if ((await disk.stat(path)) === undefined) return undefined;
  const file = await disk.open(path, "read");
  try {
    const database = await BoltFile.open(file);
    return { path, file, database, appliedIndex: await appliedIndexOf(database) };
  } catch (error) {
    await file.close();
    throw explained(error, path);
  }
}

function explained(error: unknown, path: string): unknown {
  if (error instanceof UnsupportedDatabaseError) return new Error(`cannot import ${path}: ${error.message}`);
  if (!(error instanceof BoltCorruptionError)) return error;
  return new Error(`${path} is damaged: ${error.message}`, { cause: error });
}

async function appliedIndexOf(database: BoltFile): Promise<number> {
  const value = await (await database.bucket(buckets.meta))?.get(encodeText("consistent_index"));
  if (value === undefined || value.length !== 8) return 0;
  return Number(new DataView(value.buffer, value.byteOffset, 8).getBigUint64(0));
}

/**
 * Throws if the storage version is newer than this server, which might not understand the data. Releases before 3.6
 * write no version.
 */
async function checkVersion({ path, database }: FoundDatabase, version: string): Promise<void> {
  const value = await (await database.bucket(buckets.meta))?.get(encodeText("storageVersion"));
  const stored = value && new TextDecoder().decode(value);
  if (stored !== undefined && compareMinor(stored, version) > 0) {
    throw new Error(`${path} has storage version ${stored}, but this server supports only up to ${version}`);
  }
}

/** Stages the v2 tree and the membership as of the database's applied index. */
async function replayCluster({
  storage: { snapshot, snapshots, raftLog },
  options: { maxLearners },
  backend,
  appliedIndex,
}: Pick<DatabaseImport, "storage" | "options" | "backend"> & { readonly appliedIndex: number }): Promise<void> {
  const v2 = V2Store.open({ backend });
  const data = snapshot && (await snapshots.readData(snapshot));
  if (data !== undefined && data.length > 0) {
    v2.restoreSnapshot(data);
    takeMembers(v2, new Membership({ backend, maxLearners: Number.POSITIVE_INFINITY }));
  }

  const membership = new Membership({ backend, maxLearners });
  const replay = new ClusterReplay({ v2, membership });
  for (const entry of entriesUpTo(raftLog, appliedIndex)) {
    if (!replay.apply(entry)) writeRefused(backend, entry.index);
    v2.stage();
  }

  // etcd does not use joint configurations, so every member that is not a learner is a voter.
  const idsOf = (members: readonly ReadonlyMember[]) => members.map(({ id }) => id);
  const voters = idsOf(membership.voters);
  const learners = idsOf(membership.members.filter((one) => one.isLearner));
  writeConfState(backend, { ...emptyConfState(), voters, learners });
}

function* entriesUpTo(raftLog: MemoryStorage, lastIndex: number): Generator<Entry> {
  for (let index = raftLog.firstIndex(); index <= lastIndex; ) {
    const entries = raftLog.entries(index, Math.min(index + pageEntries, lastIndex + 1), Number.POSITIVE_INFINITY);
    if (typeof entries === "string") throw new Error(`the log cannot be read at entry ${index}: ${entries}`);
    yield* entries;
    index += entries.length;
  }
}

/** Stages the cluster version and downgrade state from the database, unless replaying the v2 tree already set them. */
async function takeClusterRecords(database: BoltFile, backend: Backend): Promise<void> {
  const records = await database.bucket(buckets.cluster);
  for (const name of ["clusterVersion", "downgrade"].map(encodeText)) {
    const value = await records?.get(name);
    if (value !== undefined && backend.get(buckets.cluster, name) === undefined) {
      backend.put(buckets.cluster, name, value);
    }
  }
}

interface Replayed {
  readonly backend: Backend;
  readonly applied: { readonly index: number; readonly term: number };
}

/**
 * Yields the full content of the new store: the replayed state, the rest of the database, and finally the applied
 * index.
 */
async function* contentOf(
  database: BoltFile,
  { backend, applied }: Replayed,
  extensions: readonly Extension[],
): AsyncGenerator<PairSlice> {
  const { cluster, members, membersRemoved, meta, v2 } = buckets;
  for (const bucket of [cluster, members, membersRemoved, meta, v2]) yield* slicesIn(backend, bucket);

  // Term 1 precedes every election, so it means a directory that was restored from a snapshot and never run. With a
  // later term, Go etcd has run on the directory. It does not apply extensions, so their records are outdated and are
  // left out.
  const content = readDatabase(database, applied.term > 1 ? [] : snapshotPrefixesOf(extensions));
  for await (const slice of content.slices) if (slice.bucket !== cluster) yield slice;
  yield* sliced(appliedPairs(applied));
}

function* slicesIn(backend: Backend, bucket: Bucket): Generator<PairSlice> {
  for (let start = new Uint8Array(0); ; ) {
    const page = backend.slice(bucket, { start, limit: pageEntries });
    yield { bucket, entries: page };
    if (page.length < pageEntries) return;
    start = successor(page.at(-1)!.key) as Uint8Array<ArrayBuffer>;
  }
}

async function* nothing(): AsyncGenerator<BackendPair> {}

function encodeText(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

/**
 * Sets the v2 index marker (`state/v2/index-marker.ts`) and commits it. The store must already be committed. Does
 * nothing if the cluster has one member, if Go etcd maintained the v2 tree, or if the tree has keys.
 */
async function markImportedTree(backend: Backend): Promise<void> {
  const { members, clusterVersion } = new Membership({ backend, maxLearners: Number.POSITIVE_INFINITY });
  if (members.length < 2 || compareMinor(clusterVersion ?? "", firstReleaseWithoutTree) < 0) return;

  const v2 = V2Store.open({ backend });
  if (v2.hasKeys) return;

  v2.apply(recordIndexMarker("local"));
  await backend.commit();
}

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
import { decodeText, encodeText } from "@etcd-ts/proto";
import type { Entry, MemoryStorage } from "@etcd-ts/raft";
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
import { type Extension, learnerWithoutLimit, snapshotPrefixesOf, withLearnerLimit } from "../../state/apply/index.ts";
import { Membership } from "../../state/membership/index.ts";
import { appliedPairs, readAppliedIndex } from "../../state/mvcc/index.ts";
import { firstReleaseWithoutTree, recordIndexMarker, V2Store } from "../../state/v2/index.ts";
import { readDatabase, readV2Summary, UnsupportedDatabaseError } from "../../storage/bolt/index.ts";
import { entriesAfter } from "../cluster/judge-removal.ts";
import type { LocalPorts, MemberOptions, MemberPorts } from "../member-options.ts";
import { memberPaths } from "../member-paths.ts";
import { LogReplay, loadSnapshotFile } from "../offline/log-replay.ts";
import { confStateOf, writeConfState } from "../requests/conf-state-record.ts";
import { memberIdsIn } from "./members-in-database.ts";
import { missingLog } from "./missing-log.ts";
import type { MemberStorage } from "./open-storage.ts";

/** The opened data directory to import from. */
export interface DatabaseImport {
  readonly ports: Pick<LocalPorts, "disk" | "log" | "extensions">;
  readonly options: Pick<MemberOptions, "dataDir" | "walDir" | "version">;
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

/** Maximum number of entries in one read from the store. */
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
    await refuseGardener(ports.disk, options.dataDir);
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
    const state = await loadSnapshotFile(storage, backend);
    new LogReplay(state).apply(await entriesInDatabase(storage.raftLog, found));
    writeConfState(backend, confStateOf(state.membership));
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

/** Gardener's etcd-backup-restore keeps this file beside a data directory, and deletes one without `db`. */
async function refuseGardener(disk: MemberPorts["disk"], dataDir: string): Promise<void> {
  const path = `${dataDir}/../safe_guard`;
  if ((await disk.stat(path)) === undefined) return;
  throw new Error(
    `${path} shows that Gardener manages this member, and Gardener would delete a migrated data directory: ` +
      "stay on Go etcd, or delete that file if Gardener no longer manages the member",
  );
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
  const stored = value && decodeText(value);
  if (stored !== undefined && compareMinor(stored, version) > 0) {
    throw new Error(`${path} has storage version ${stored}, but this server supports only up to ${version}`);
  }
}

/** Returns the entries of the log that a database has applied. Its member list shows which learners were accepted. */
export async function entriesInDatabase(
  raftLog: MemoryStorage,
  { database, appliedIndex }: FoundDatabase,
): Promise<Entry[]> {
  const entries = entriesAfter(raftLog, 0).filter(({ index }) => index <= appliedIndex);
  if (!entries.some(learnerWithoutLimit)) return entries;

  // An addition that was refused can be repeated with the same ID. Only the last attempt can be the one that succeeded.
  const ids = await memberIdsIn(database);
  const withLimit = (entry: Entry) => {
    const learner = learnerWithoutLimit(entry);
    return withLearnerLimit(entry, learner !== undefined && ids.delete(learner.id) ? Number.MAX_SAFE_INTEGER : 1);
  };
  return entries.toReversed().map(withLimit).reverse();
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

/**
 * Sets the v2 index marker (`state/v2/index-marker.ts`) and commits it. The store must already be committed. Does
 * nothing if the cluster has one member, if Go etcd maintained the v2 tree, or if the tree has keys.
 */
async function markImportedTree(backend: Backend): Promise<void> {
  const { members, clusterVersion } = new Membership({ backend });
  if (members.length < 2 || compareMinor(clusterVersion ?? "", firstReleaseWithoutTree) < 0) return;

  const v2 = V2Store.open({ backend });
  if (v2.hasKeys) return;

  v2.apply(recordIndexMarker("local"));
  await backend.commit();
}

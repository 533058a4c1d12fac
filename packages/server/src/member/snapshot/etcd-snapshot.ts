/**
 * Encodes and decodes snapshots in Go etcd's wire format: the Raft message carries the v2 tree, which includes the
 * members, and a bbolt database follows. Releases before 3.6 read the members from the tree, and some did not maintain
 * the database's member list correctly, so the tree takes precedence here too. From 3.6 on etcd generates the tree, and
 * 3.8 sends none; it is then built from the database's members.
 *
 * Source: rafthttp/snapshot_sender.go and etcdserver/snapshot_merge.go of 3.4 to 3.8.
 */
import { BoltFile } from "@etcd-ts/bbolt";
import { encodeText } from "@etcd-ts/proto";
import type { Snapshot } from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import { joined } from "../../lib/bytes.ts";
import { compareMinor } from "../../lib/compare-minor.ts";
import { type BackendPair, type BackendView, buckets, type Clock, type DiskFile } from "../../ports/index.ts";
import { encodeMember, formatId } from "../../state/membership/index.ts";
import { appliedPairs, readAppliedIndex } from "../../state/mvcc/index.ts";
import {
  firstReleaseWithoutTree,
  recordIndexMarker,
  recordsOfRequests,
  type SnapshotRecords,
  snapshotHistoryBytesMax,
  snapshotRecords,
  storedSnapshotPieces,
} from "../../state/v2/index.ts";
import { databasePieces, readDatabase, storageVersionOf, writeDatabase } from "../../storage/bolt/index.ts";
import { writeConfState } from "../requests/conf-state-record.ts";
import { clusterRequestsIn, clusterVersionIn } from "../start/members-in-database.ts";
import { membersIn } from "../start/members-in-tree.ts";
import { throttled } from "./state-reader.ts";

/** Maximum size of the v2 tree in a snapshot message. A larger tree cannot be sent. */
const treeBytesMax = 500 * 1024 * 1024;

/** The view of the store to send, and the versions that determine its encoding. */
export interface SentState {
  readonly view: BackendView;
  readonly clock: Clock;
  /** The receiver's release, which determines the content of the v2 tree. */
  readonly release: string;
  readonly clusterVersion: string | undefined;
}

/** A snapshot in Go etcd's format: the v2 tree and the bbolt database. */
export interface EtcdSnapshot {
  /** The v2 tree, sent in the Raft snapshot message. */
  readonly data: Uint8Array;
  /** The bbolt database. The backend view is closed when this generator finishes or is aborted. */
  readonly content: AsyncGenerator<Uint8Array>;
}

/**
 * Prepares a snapshot for a Go etcd member. All slow work happens before the first byte is sent, because etcd closes a
 * connection that is idle for five seconds. Rejects if the v2 tree is too large for a message; the view then stays
 * open.
 */
export async function encodeEtcdSnapshot(sent: SentState): Promise<EtcdSnapshot> {
  const { view, clock, release, clusterVersion } = sent;
  const throttle = { clock, afterPause() {}, onWorked() {} };
  const tree = storedSnapshotPieces(view, { release, historyBytesMax: snapshotHistoryBytesMax });
  const data = await collected(throttled(tree, throttle));
  const database = { view, storageVersion: storageVersionOf(clusterVersion), extensionPrefixes: [] };

  // This first pass only measures the database and yields no data, so the first result is the generator's return value.
  const measured = await throttled(writeDatabase(database), throttle).next();
  assert(measured.done === true, "a database is measured without a byte of it");
  const pieces = databasePieces(database, measured.value);
  return { data, content: closing(view, throttled(pieces, throttle)) };
}

async function collected(pieces: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const all: Uint8Array[] = [];
  let size = 0;
  for await (const piece of pieces) {
    all.push(piece);
    size += piece.length;
    if (size > treeBytesMax) throw new Error(`the v2 tree has more than ${treeBytesMax} bytes`);
  }

  return joined(all);
}

async function* closing(view: BackendView, pieces: AsyncGenerator<Uint8Array>): AsyncGenerator<Uint8Array> {
  try {
    yield* pieces;
  } finally {
    view.close();
  }
}

/**
 * Yields the backend's content for a Go etcd snapshot and its database file. Throws if either is corrupt, or if the
 * database is ahead of the snapshot.
 */
export async function* readEtcdSnapshot({ data, metadata }: Snapshot, file: DiskFile): AsyncGenerator<BackendPair> {
  const database = await BoltFile.open(file);
  const records = await treeOf(data, database);
  const notes = await database.bucket(buckets.meta);
  const storedIndex = await notes?.get(encodeText("consistent_index"));
  const index = storedIndex === undefined ? 0 : readAppliedIndex({ get: () => storedIndex });

  // If the database were ahead of the snapshot, the entries between their indexes would be applied twice.
  if (index > metadata.index)
    throw new Error(`the database holds entry ${index}, its snapshot ends at ${metadata.index}`);

  // Go etcd does not apply extensions, so their records in its database are outdated.
  yield* readDatabase(database, []);
  yield* records.pairs();
  yield* memberPairs(records);

  const staged: BackendPair[] = [];
  writeConfState({ put: (bucket, key, value) => void staged.push({ bucket, key, value }) }, metadata.confState);
  yield* [...staged, ...appliedPairs(metadata)];
}

/**
 * Returns the sender's v2 tree if the sender has one. Otherwise returns a new tree with the members from the sender's
 * database and a v2 index marker.
 */
async function treeOf(data: Uint8Array, database: BoltFile): Promise<SnapshotRecords> {
  const keepsTree = compareMinor((await clusterVersionIn(database)) ?? "", firstReleaseWithoutTree) < 0;
  if (keepsTree && data.length > 0) return snapshotRecords(data);
  return recordsOfRequests([...(await clusterRequestsIn(database)), recordIndexMarker("local")]);
}

/** Yields a backend key-value pair for each current or removed member that the v2 tree lists. */
function* memberPairs(records: SnapshotRecords): Generator<BackendPair> {
  const keyOf = (id: bigint) => encodeText(formatId(id));
  const { members, removed } = membersIn(records);
  for (const member of members) yield { bucket: buckets.members, key: keyOf(member.id), value: encodeMember(member) };
  for (const id of removed) yield { bucket: buckets.membersRemoved, key: keyOf(id), value: encodeText("removed") };
}

/**
 * Snapshots as members of the Go etcd send and take them: the announcing message carries the v2 tree, in which the members stand too,
 * and etcd's database file follows. The tree is what releases before 3.6 take the members from, and some of them kept the file's
 * own list of members badly, so it decides here as well. From 3.6 on the tree is generated, and 3.8 sends none: it is built from the file's members.
 *
 * Source: rafthttp/snapshot_sender.go and etcdserver/snapshot_merge.go of 3.4 to 3.8.
 */
import { BoltFile } from "@etcd-ts/bbolt";
import type { Snapshot } from "@etcd-ts/raft";
import { databasePieces, readDatabase, storageVersionOf, writeDatabase } from "../../bolt/index.ts";
import { assert } from "../../lib/assert.ts";
import { joined } from "../../lib/bytes.ts";
import { compareMinor } from "../../lib/compare-minor.ts";
import { encodeMember, formatId } from "../../membership/index.ts";
import { appliedPairs, readAppliedIndex } from "../../mvcc/index.ts";
import { type BackendPair, type BackendView, buckets, type Clock, type DiskFile } from "../../ports/index.ts";
import {
  firstReleaseWithoutTree,
  recordIndexMarker,
  recordsOfRequests,
  type SnapshotRecords,
  snapshotRecords,
  storedSnapshotPieces,
} from "../../v2/index.ts";
import { writeConfState } from "../requests/conf-state-record.ts";
import { clusterRequestsIn, clusterVersionIn } from "../start/members-in-database.ts";
import { membersIn } from "../start/members-in-tree.ts";
import { throttled } from "./state-reader.ts";

/** A message may be so long; what a tree has beyond it cannot be sent. */
const treeBytesMax = 500 * 1024 * 1024;

/** A view of the store to send, and to whom. */
export interface SentState {
  readonly view: BackendView;
  readonly clock: Pick<Clock, "nowMs" | "setTimer">;
  /** The receiver's release: it decides what stands in the tree. */
  readonly release: string;
  readonly clusterVersion: string | undefined;
}

/** The two parts of a snapshot. */
export interface EtcdSnapshot {
  /** The v2 tree, for the announcing message. */
  readonly data: Uint8Array;
  /** The database file; closes the view when it was read or given up. */
  readonly content: AsyncGenerator<Uint8Array>;
}

/**
 * Prepares a snapshot for a member of the Go etcd. All that takes long is done before the first byte is sent, for that member hangs up
 * on who is silent for five seconds. Rejects when the tree is too long for a message; the view stays open then.
 */
export async function encodeEtcdSnapshot(sent: SentState): Promise<EtcdSnapshot> {
  const { view, clock, release, clusterVersion } = sent;
  const throttle = { clock, afterPause() {}, onWorked() {} };
  const data = await collected(throttled(storedSnapshotPieces(view, { release }), throttle));
  const database = { view, storageVersion: storageVersionOf(clusterVersion) };
  // Measuring yields nothing, so the first result is its end.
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
 * Yields what the live store will hold of a snapshot and its database file. Throws when either is damaged, or the file is not that of
 * the snapshot.
 */
export async function* readEtcdSnapshot({ data, metadata }: Snapshot, file: DiskFile): AsyncGenerator<BackendPair> {
  const database = await BoltFile.open(file);
  const records = await treeOf(data, database);
  const notes = await database.bucket(buckets.meta);
  const storedIndex = await notes?.get(new TextEncoder().encode("consistent_index"));
  const index = storedIndex === undefined ? 0 : readAppliedIndex({ get: () => storedIndex });
  // Entries between the two would be applied twice.
  if (index > metadata.index)
    throw new Error(`the database holds entry ${index}, its snapshot ends at ${metadata.index}`);
  yield* readDatabase(database);
  yield* records.pairs();
  yield* memberPairs(records);
  const staged: BackendPair[] = [];
  writeConfState({ put: (bucket, key, value) => void staged.push({ bucket, key, value }) }, metadata.confState);
  yield* [...staged, ...appliedPairs(metadata)];
}

/** Returns the sender's v2 tree if it keeps one, and otherwise a new, marked tree with the members of its database. */
async function treeOf(data: Uint8Array, database: BoltFile): Promise<SnapshotRecords> {
  const keepsTree = compareMinor((await clusterVersionIn(database)) ?? "", firstReleaseWithoutTree) < 0;
  if (keepsTree && data.length > 0) return snapshotRecords(data);
  return recordsOfRequests([...(await clusterRequestsIn(database)), recordIndexMarker("local")]);
}

/** Yields the members, and those that were removed, as the tree tells them. */
function* memberPairs(records: SnapshotRecords): Generator<BackendPair> {
  const encoder = new TextEncoder();
  const keyOf = (id: bigint) => encoder.encode(formatId(id));
  const { members, removed } = membersIn(records);
  for (const member of members) yield { bucket: buckets.members, key: keyOf(member.id), value: encodeMember(member) };
  for (const id of removed) yield { bucket: buckets.membersRemoved, key: keyOf(id), value: encoder.encode("removed") };
}

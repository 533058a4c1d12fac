/**
 * The effect of every recovery on data that comes from this disk, the backup or a snapshot file: the revision
 * and the v2 index start above all that clients may have seen, and a record names the clusters that the data replaces.
 *
 * The record is a node of the v2 tree, so it reaches every member that joins. A recovery that keeps its cluster ID is
 * told from the history that it replaces by its generation.
 */

import { Request } from "@etcd-ts/proto";
import * as v from "valibot";
import { assert } from "../../lib/assert.ts";
import { fieldsOf, listOf, text } from "../../lib/json-schema.ts";
import { formatId } from "../../state/membership/index.ts";
import { bumpedRevisionMax } from "../../state/mvcc/index.ts";
import { namespaces, type V2Store } from "../../state/v2/index.ts";
import type { TimelineOverview } from "../backup/archive/index.ts";

/** The number of revisions that a recovery or a restore skips. */
export const revisionBump = 1_000_000_000;

const clockEpochMs = Date.UTC(2026, 0, 1);
/** 100,000 revisions a second are more than a cluster writes, so the clock stays ahead of it. */
const revisionsPerMs = 100;
/** From this number on, Lua's clients print an exponent. The clock reaches it in 2057. */
const clockRevisionEnd = 1e14;

const recordPath = `${namespaces.members}/recovery`;
const replacedIdsMax = 64;

const recordSchema = v.object({
  /** The restored cluster. The record is void in any other, such as a practice restore of that cluster's backup. */
  clusterId: text,
  /** The replaced clusters, newest last. A snapshot file has no cluster ID, so its members' IDs take that place. */
  replacedIds: listOf(v.string()),
});

/** The revision before and after a recovery and, if it has a new cluster ID, what it replaces. */
interface Recovery {
  readonly from: number;
  readonly revision: number;
  readonly restored?: v.InferOutput<typeof recordSchema>;
}

/**
 * Returns the revision at which a recovery goes on, given the time and the revisions that the disk, the peers and the
 * backup show. The clock covers what nobody knows, such as an earlier restore on a disk that is gone. The known
 * revisions cover a clock that is behind. A clock that is implausibly far ahead is ignored.
 */
export function revisionAbove(wallMs: number, ...known: readonly number[]): number {
  const byClock = Math.floor(wallMs - clockEpochMs) * revisionsPerMs;
  const byKnown = Math.min(Math.max(0, ...known) + revisionBump, bumpedRevisionMax);
  return byClock < clockRevisionEnd ? Math.max(byKnown, byClock) : byKnown;
}

/** Returns the highest revision that clients may have seen on any of these timelines, oldest first; 0 without any. */
export function highestRevisionIn(all: readonly TimelineOverview[]): number {
  let highest = 0;
  for (const { end, reason } of all) {
    // A restored cluster serves before it has uploaded anything that shows its raised revision.
    const isUnknown = end.index === 0 && reason !== "bootstrap";
    highest = isUnknown ? highest + revisionBump : Math.max(highest, end.revision);
  }
  return highest;
}

/** Raises the v2 index after the revision was raised, and writes the record. */
export function recordRecovery(v2: V2Store, { from, revision, restored }: Recovery): void {
  const { clusterId, replacedIds } = restored ?? readRecord(v2);
  const val = JSON.stringify({ clusterId, replacedIds: [...new Set(replacedIds)].slice(-replacedIdsMax) });

  // No backup lists its v2 index. Skipping as many indexes as revisions also passes those of every earlier recovery.
  // A snapshot file without v2 data has lost its index, so the revision is a floor too.
  const index = Math.max(v2.index + revision - from, revision);
  v2.skipTo(index, Request.create({ method: "PUT", path: recordPath, val }));
  assert(v2.index >= revision, "a recovery raises the v2 index at least to the revision");
}

/** Returns the IDs of the clusters and members that restores have replaced with this cluster. */
export function replacedIdsOf(v2: V2Store, clusterId: bigint): readonly string[] {
  const record = readRecord(v2);
  return record.clusterId === formatId(clusterId) ? record.replacedIds : [];
}

function readRecord(v2: V2Store) {
  return v.parse(recordSchema, fieldsOf(v2.peek(recordPath)?.value));
}

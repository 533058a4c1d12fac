/**
 * Verifies a timeline by restoring all of it. Each checkpoint is loaded, and the entries up to the next one are
 * replayed. The result must have the hashes of that next checkpoint, which the cluster produced independently of the
 * segments.
 */

import { leasepb } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import type { MemberState } from "../../member/index.ts";
import { type Backend, buckets } from "../../ports/index.ts";
import { isFailure } from "../../state/mvcc/index.ts";
import { updateCrc32c } from "../../storage/wal/index.ts";
import {
  ArchiveDivergenceError,
  ArchiveError,
  ArchiveGapError,
  type ArchivePoint,
  asDamage,
  assessPoint,
  type CheckpointInfo,
  chooseTimeline,
  describePoint,
  isPruned,
  type PointSource,
  type TimelineOverview,
  warningsAbout,
  warningsAboutDefault,
} from "./archive/index.ts";
import { Replay } from "./replay.ts";
import type { RestoreParts } from "./restore-point.ts";

/** The outcome of verifying an intact timeline. */
export interface Verified {
  readonly timeline: string;
  readonly oldest: ArchivePoint;
  readonly newest: ArchivePoint;
  readonly snapshotCount: number;
  /** The number of snapshots whose hashes were compared with a replay. */
  readonly comparedCount: number;
  /** HashKV at the newest revision, as `etcdctl endpoint hashkv` prints it. */
  readonly hash: number;
  readonly compactRevision: number;
}

/** Like `RestoreParts`, but with a new scratch store for each checkpoint. */
export interface VerifyParts extends Omit<RestoreParts, "backend"> {
  withStore<Result>(use: (backend: Backend) => Promise<Result>): Promise<Result>;
}

type Hashes = Awaited<ReturnType<typeof hashesOf>>;

/** A point that was restored, with its hashes. */
interface Reached {
  readonly point: ArchivePoint;
  readonly hashes: Hashes;
}

/** The result of loading one checkpoint and replaying the changes up to the next. */
interface Checked {
  readonly checkpoint: CheckpointInfo;
  readonly faults: string[];
  /** Describes the restore points lost in a gap that ends at the next checkpoint. */
  gap?: string;
  isCompared?: boolean;
  /** The point that the replay from this checkpoint reached; undefined if the checkpoint cannot be loaded. */
  reached?: Reached;
}

/**
 * Maximum number of times that the checkpoints are listed. The listing is repeated if retention has meanwhile deleted
 * all listed ones.
 */
const listingsMax = 10;

/**
 * Checks every object that a restore could need, except those that retention deletes meanwhile. Throws an
 * `ArchiveError` that lists all faults and the newest restorable point. Objects of different histories are a fault,
 * even if a later checkpoint follows them, and so is every reason why a restore may be inexact. If the only faults are
 * gaps, the error is an `ArchiveGapError`. `wanted` names the timeline; without it, the default one is verified.
 */
export async function verifyTimeline(
  parts: VerifyParts,
  all: readonly TimelineOverview[],
  wanted: string | undefined,
): Promise<Verified> {
  const overview = chooseTimeline(all, wanted);
  const { timeline } = overview;
  const isNamed = wanted !== undefined;
  const faults = [
    ...(isNamed ? [] : warningsAboutDefault(overview, all)),
    ...(await warningsAbout({ chosen: overview, all, isNamed }, overview.checkpoints[0] ?? overview.end)),
  ];

  let results = await checkAll(parts, overview);
  for (let listings = 1; results.length === 0 && listings < listingsMax; listings++)
    results = await checkAll(parts, { ...overview, checkpoints: await timeline.checkpoints() });

  const checkpoints = results.map(({ checkpoint }) => checkpoint);
  const gaps = results.flatMap(({ gap }) => gap ?? []);
  faults.push(...results.flatMap((result) => result.faults));
  const reached = results.findLast((result) => result.reached !== undefined)?.reached;
  const [oldest] = checkpoints;
  if (oldest === undefined) faults.push(`no snapshot is in ${timeline.path}/checkpoints/`);
  if (faults.length > 0 || gaps.length > 0 || reached === undefined || oldest === undefined) {
    const outlook = await describeNewest(parts, { ...overview, checkpoints }, reached);
    const message = [...gaps, ...faults, outlook].join("\n");
    throw faults.length > 0 ? new ArchiveError(message) : new ArchiveGapError(message);
  }

  const { hash, compactRevision } = reached.hashes;
  const counts = { snapshotCount: results.length, comparedCount: results.filter((one) => one.isCompared).length };
  return { timeline: timeline.path, oldest, newest: reached.point, ...counts, hash, compactRevision };
}

/**
 * Checks each checkpoint, oldest first. If retention has deleted a checkpoint meanwhile, returns only the results of
 * later ones.
 */
async function checkAll(parts: VerifyParts, overview: TimelineOverview): Promise<Checked[]> {
  const { timeline, checkpoints } = overview;
  const source = { ...overview, segments: await timeline.listSegments(0), agreed: new Set<string>() };

  const results: Checked[] = [];
  for (const [at, checkpoint] of checkpoints.entries()) {
    const stretch = { source, checkpoint, next: checkpoints[at + 1], before: results.at(-1)?.reached };
    const result = await parts.withStore((backend) => check({ ...parts, backend }, stretch));
    const isIntact = result.faults.length === 0 && result.gap === undefined;
    if (isIntact || !(await isPruned(timeline, checkpoint))) results.push(result);
    else results.length = 0;
  }
  return results;
}

interface Stretch {
  readonly source: PointSource & TimelineOverview;
  readonly checkpoint: CheckpointInfo;
  readonly next?: CheckpointInfo | undefined;
  /** Where the replay from the previous checkpoint ended. */
  readonly before?: Reached | undefined;
}

async function check(parts: RestoreParts, stretch: Stretch): Promise<Checked> {
  const { source, checkpoint, next, before } = stretch;
  const { timeline, end } = source;
  const result: Checked = { checkpoint, faults: [] };
  let replay: Replay | undefined;
  try {
    const doubt = await assessPoint(source, {
      base: checkpoint,
      throughIndex: next?.index ?? Number.POSITIVE_INFINITY,
    });
    if (doubt !== undefined && doubt.safeIndex < checkpoint.index) throw new ArchiveDivergenceError(doubt.reason);

    const warn = (message: string) => void result.faults.push(message);
    replay = await Replay.load({ ...parts, timeline, warn }, checkpoint);
    if (before?.point.index === checkpoint.index) {
      result.isCompared = true;
      result.faults.push(...differences(checkpoint, before.hashes, await hashesOf(replay.state)));
    }

    if (doubt !== undefined) {
      const until = next === undefined ? "" : ` and before the snapshot at ${describePoint(next)}`;
      result.faults.push(`${doubt.reason}: nothing after index ${doubt.safeIndex}${until} can be restored`);
    }

    await replay.advance({ toIndex: doubt?.safeIndex ?? next?.index }, (next ?? end).index);
    if (doubt === undefined && next !== undefined && replay.point.index < next.index)
      throw new ArchiveGapError(`no segments lead up to object ${next.name}`);
  } catch (error) {
    const { message } = asDamage(error);
    if (!(error instanceof ArchiveGapError) || next === undefined || replay === undefined) result.faults.push(message);
    else
      result.gap =
        `nothing between ${describePoint(replay.point)} ` + `and ${describePoint(next)} can be restored: ${message}`;
  } finally {
    if (replay !== undefined) result.reached = await finish(replay);
  }

  return result;
}

async function finish(replay: Replay): Promise<Reached> {
  try {
    await replay.commit();
    return { point: replay.point, hashes: await hashesOf(replay.state) };
  } finally {
    replay.close();
  }
}

/**
 * The minimum lease TTL under the longest election timeout. Releases before 1.4 raised a TTL to their own minimum as
 * they stored it, so a lease up to this TTL is compared only by its ID.
 */
const minTtlMax = 75;

/**
 * Hashes the state for comparison. Users are compared by auth revision, because members can hold different salted
 * hashes of one password.
 */
async function hashesOf({ store, backend, auth, v2 }: MemberState) {
  const kv = await store.hashKv(0);
  assert(!isFailure(kv), "the current revision can be hashed");

  let leasesAndRoles = 0;
  const add = (value: Uint8Array) => {
    leasesAndRoles = updateCrc32c(leasesAndRoles, value, 0, value.length);
  };
  backend.scan(buckets.lease, (id, value) => add(leasepb.Lease.decode(value).ttl > minTtlMax ? value : id));
  backend.scan(buckets.authRoles, (_name, value) => add(value));

  const { hash, hashRevision: revision, compactRevision } = kv;
  return { revision, hash, compactRevision, leasesAndRoles, authRevision: auth.store.revision, v2Index: v2.index };
}

function differences({ name }: CheckpointInfo, replayed: Hashes, stored: Hashes): string[] {
  const fields = (Object.keys(stored) as (keyof Hashes)[]).filter((field) => stored[field] !== replayed[field]);
  return fields.map(
    (field) =>
      `object ${name} has ${field} ${stored[field]}, but replaying the changes before it gives ${replayed[field]}`,
  );
}

/** Describes the newest point that can be restored from a faulty timeline. */
async function describeNewest(
  parts: VerifyParts,
  overview: TimelineOverview,
  reached: Reached | undefined,
): Promise<string> {
  const { checkpoints } = overview;
  // If the newest checkpoints are damaged, a restore starts from an older one and goes past them.
  const base = checkpoints.findLast(({ index }) => reached !== undefined && index < reached.point.index);
  let newest = reached?.point;
  if (base !== undefined && checkpoints.some(({ index }) => index === newest?.index)) {
    const stretch = { source: overview, checkpoint: base };
    const past = (await parts.withStore((backend) => check({ ...parts, backend }, stretch))).reached?.point;
    if (past !== undefined && past.index > (newest?.index ?? 0)) newest = past;
  }

  return newest === undefined ? "No point can be restored" : `The newest restorable point is ${describePoint(newest)}`;
}

/**
 * Finds the timeline that holds a running cluster's history. Revisions cannot identify it, because other clusters have
 * the same ones.
 */

import { required } from "../../../lib/assert.ts";
import { ArchiveError } from "./archive-error.ts";
import type { TimelineOverview } from "./choose-timeline.ts";
import { chooseTimeline, startOf } from "./choose-timeline.ts";
import type { ArchivePoint } from "./object-names.ts";
import { ancestryOf, isSplit } from "./production.ts";

/** Identifies a running cluster and its history. */
export interface ClusterIdentity {
  readonly id: bigint;
  /** The timeline that the cluster writes to, if it is known. */
  readonly timeline: string | undefined;
}

/** Thrown if the archive, or the chosen timeline, does not hold the history of the cluster. */
class UnrelatedArchiveError extends ArchiveError {
  override readonly name = "UnrelatedArchiveError";
}

/** A point in an archive, as an operator names it. A time takes the place of the revision. */
export interface WantedPoint {
  readonly timeline?: string | undefined;
  /**
   * The revision to restore. Changes to users, leases and v2 keys do not increase the revision, so several states can
   * have the same one. The last of them is restored.
   */
  readonly toRevision?: number | undefined;
  readonly toTimeMs?: number | undefined;
}

/**
 * Returns the timeline from which a revision of the cluster's own history can be read. Throws `UnrelatedArchiveError`
 * if there is none.
 */
export function timelineOfCluster(
  all: readonly TimelineOverview[],
  cluster: ClusterIdentity,
  wanted: WantedPoint,
): string {
  const { toRevision: revision = Number.POSITIVE_INFINITY, toTimeMs: timeMs, timeline } = wanted;
  const id = cluster.id.toString(16);
  const own = all.filter(({ path }) =>
    cluster.timeline === undefined ? path.startsWith(`${id}/`) : path === cluster.timeline,
  );

  const [first] = own;
  if (first === undefined) {
    const subject = cluster.timeline === undefined ? `cluster ${id}` : `timeline ${cluster.timeline}`;
    throw new UnrelatedArchiveError(`the archive is not a backup of this cluster: it holds nothing of ${subject}`);
  }

  // A timeline, and each of its ancestors that the cluster has left only after the wanted point.
  const sharingPoint = (start: TimelineOverview) => {
    const line = ancestryOf(start, all);
    const isLast = (one: TimelineOverview) =>
      one === line.at(-1) || (timeMs === undefined ? revision > (one.parent?.revision ?? 0) : !precedes(timeMs, one));
    return line.slice(0, line.findIndex(isLast) + 1);
  };

  if (timeline === undefined) {
    const line = sharingPoint(own.length === 1 ? first : chooseTimeline(own));
    const isBefore = (one: ArchivePoint) => (timeMs === undefined ? one.revision <= revision : one.timeMs <= timeMs);
    const holder = line.find(({ checkpoints }) => checkpoints.some(isBefore));
    return (holder ?? required(line.at(-1), "a line includes its start")).path;
  }

  const chosen = chooseTimeline(all, timeline);
  const replaced = timeMs === undefined ? [] : own.flatMap((one) => currentAt(one, all, timeMs));
  if (replaced.includes(chosen) || own.flatMap(sharingPoint).includes(chosen)) return chosen.path;

  const point = timeMs === undefined ? `revision ${revision}` : `time ${new Date(timeMs).toISOString()}`;
  throw new UnrelatedArchiveError(`${point} of timeline ${chosen.path} is not part of this cluster's history`);
}

/**
 * Returns those of `start` and its predecessors that were current at a time, and can restore it. After a restore to an
 * earlier point, the timeline that was superseded need not be an ancestor.
 */
export function currentAt(
  start: TimelineOverview,
  all: readonly TimelineOverview[],
  timeMs: number,
): TimelineOverview[] {
  const holdsTime = ({ checkpoints }: TimelineOverview) => checkpoints.some((one) => one.timeMs <= timeMs);
  const line = new Set([start]);
  for (const later of line) {
    if (holdsTime(later) || !precedes(timeMs, later)) continue;

    const paths = later.predecessors.length > 0 ? later.predecessors : [later.parent?.timeline];
    for (const one of all) if (paths.includes(one.path)) line.add(one);
  }
  return [...line].filter(holdsTime);
}

/** Before a fork or a divergence, another cluster has written to the parent, and no time shows since when. */
function precedes(timeMs: number, one: TimelineOverview): boolean {
  return !isSplit(one) && timeMs < startOf(one);
}

/** Decides from which timeline and checkpoint a point in time or a revision is restored. */
import type { ObjectStore } from "../ports/index.ts";
import { ArchiveError, describePoint } from "./archive-error.ts";
import { chooseTimeline, listTimelines, startOf, type TimelineOverview } from "./choose-timeline.ts";
import type { ArchivePoint, CheckpointInfo } from "./object-names.ts";
import type { Timeline } from "./timeline.ts";

/** The point to restore. Without a revision or a time it is the newest one. */
export interface ArchiveTarget {
  readonly timeline?: string | undefined;
  readonly toRevision?: number | undefined;
  readonly toTimeMs?: number | undefined;
}

/** The timeline that holds a target, and the checkpoints from which it can be reached. */
export interface RestorePlan {
  readonly timeline: Timeline;
  /** Newest first, and never empty. */
  readonly checkpoints: readonly CheckpointInfo[];
  readonly end: ArchivePoint;
  /** The highest revision in this timeline and those that descend from it. Clients may have seen it. */
  readonly highestRevision: number;
}

/**
 * Finds a target. One that precedes the default timeline is looked for in its ancestors. Throws an `ArchiveError` that names the
 * oldest restorable point if the target is earlier.
 */
export async function locateTarget(store: ObjectStore, target: ArchiveTarget): Promise<RestorePlan> {
  const { toRevision = Number.POSITIVE_INFINITY, toTimeMs = Number.POSITIVE_INFINITY } = target;
  const all = await listTimelines(store);
  let overview = chooseTimeline(all, target.timeline);
  for (let depth = 0; ; depth++) {
    const { timeline, parent, end } = overview;
    const checkpoints = overview.checkpoints.filter(
      ({ revision, timeMs }) => revision <= toRevision && timeMs <= toTimeMs,
    );
    if (checkpoints.length > 0)
      return { timeline, checkpoints: checkpoints.reverse(), end, highestRevision: highestRevisionOf(overview, all) };
    const ancestor = all.find((other) => other.timeline.path === parent?.timeline);
    const isInherited = toRevision <= (parent?.revision ?? 0) || toTimeMs < startOf(timeline);
    if (ancestor === undefined || !isInherited || target.timeline !== undefined || depth === all.length) {
      throw tooEarly(overview, ancestor);
    }
    overview = ancestor;
  }
}

function highestRevisionOf(root: TimelineOverview, all: readonly TimelineOverview[]): number {
  const family = new Set([root]);
  for (const { timeline } of family)
    for (const other of all) if (other.parent?.timeline === timeline.path) family.add(other);
  return Math.max(...Array.from(family, ({ end }) => end.revision));
}

function tooEarly(
  { timeline, checkpoints: [oldest] }: TimelineOverview,
  ancestor: TimelineOverview | undefined,
): ArchiveError {
  const problem =
    oldest === undefined
      ? `nothing in timeline ${timeline.path} can be restored: no snapshot is in ${timeline.path}/checkpoints/`
      : `the target is before the oldest restorable point of timeline ${timeline.path}, which is ${describePoint(oldest)}`;
  const advice =
    ancestor === undefined ? "" : `. For the history that it branched from, pass --timeline ${ancestor.timeline.path}`;
  return new ArchiveError(problem + advice);
}

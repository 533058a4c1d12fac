/** Decides from which timeline and checkpoint a point in time or a revision is restored. */
import type { ObjectStore } from "../../../ports/index.ts";
import { ArchiveError, describePoint } from "./archive-error.ts";
import type { TimelineParent } from "./checkpoint.ts";
import type { TimelineOverview } from "./choose-timeline.ts";
import { chooseTimeline, listTimelines, startOf, warningsAboutDefault } from "./choose-timeline.ts";
import { type ClusterIdentity, currentAt, timelineOfCluster } from "./cluster-history.ts";
import { locateTime, type TimeLocation } from "./locate-time.ts";
import type { CheckpointInfo } from "./object-names.ts";
import type { TimelineChoice } from "./point-warnings.ts";
import { standingOf } from "./production.ts";
import type { Timeline } from "./timeline.ts";

/** The point to restore. Without a revision, a time or an index it is the newest one. */
export interface ArchiveTarget {
  readonly timeline?: string | undefined;
  /**
   * The revision to restore. Changes to users, leases and v2 keys do not increase the revision, so several states can
   * have the same one. The last of them is restored.
   */
  readonly toRevision?: number | undefined;
  readonly toTimeMs?: number | undefined;
  /**
   * The index of the last entry to apply. Unlike a revision or a time, an index always identifies the same state, even
   * as the archive grows.
   */
  readonly toIndex?: number | undefined;
  /** If set, the point must be part of this cluster's history. */
  readonly cluster?: ClusterIdentity | undefined;
}

/** The timeline that holds a target, and the checkpoints from which it can be reached. */
export interface RestorePlan extends TimelineChoice {
  readonly timeline: Timeline;
  readonly isNamed: boolean;
  /** The checkpoints that precede the target, newest first. There is at least one. */
  readonly checkpoints: readonly CheckpointInfo[];
  /** Where the target falls in the timeline, if it is a time. */
  readonly byTime: TimeLocation | undefined;
  /**
   * Set if the wanted cluster left this timeline in a fork: the branch point, beyond which the other side has written.
   */
  readonly parting: TimelineParent | undefined;
  /** The reasons why the restored point may differ from the target. */
  readonly warnings: readonly string[];
  /**
   * The highest revision in this timeline and those that descend from it, except side branches. Clients may have seen
   * it.
   */
  readonly highestRevision: number;
}

/**
 * Returns the timeline and checkpoints from which to restore `target`. If the target precedes the default timeline, the
 * ancestors of that timeline are searched. If the target is earlier still, throws an `ArchiveError` that names the
 * oldest restorable point. A time at which another timeline was production is restored from that one, or the
 * warnings name it.
 */
export async function locateTarget(store: ObjectStore, target: ArchiveTarget): Promise<RestorePlan> {
  const { cluster, toTimeMs, timeline } = target;
  const all = await listTimelines(store);
  if (toTimeMs === undefined || timeline !== undefined) return await locateInAncestry(all, target);

  const own = cluster && timelineOfCluster(all, { cluster, revision: Number.POSITIVE_INFINITY, timeline });
  const start = chooseTimeline(all, own);
  const current = currentAt(start, all, toTimeMs).filter((one) => one !== start);
  const plan = await locateInAncestry(all, target).catch((error: unknown) => {
    if (!(error instanceof ArchiveError) || current.length === 0) throw error;
    throw new ArchiveError([error.message, ...current.map(otherTimelineAdvice)].join("; "));
  });

  const others = current.filter((one) => one !== plan.chosen);
  const [other] = others;
  if (other === undefined || plan.chosen === start) {
    // The chosen timeline may have taken the record back from one that ran at that time.
    const ran = all.filter((one) => one.wasProduction && one.startMs <= toTimeMs && toTimeMs <= one.ranMs);
    const interim = ran.filter((one) => one.startMs > plan.chosen.startMs && one !== start);
    return { ...plan, warnings: [...plan.warnings, ...interim.map(otherTimelineAdvice)] };
  }

  // Without a record or a choice it may have been a drill, and beside a running ancestor a split.
  const wasProduction =
    (other.wasProduction || other.heartbeat?.header.choice !== undefined) &&
    plan.chosen.completeAtMs < startOf(other.timeline);
  if (!wasProduction || current.length > 1)
    return { ...plan, warnings: [...plan.warnings, ...others.map(otherTimelineAdvice)] };

  const { path } = other.timeline;
  const found = await locateInAncestry(all, { ...target, timeline: path });
  const notice = `using timeline ${path}, which was production at that time and has since been superseded`;
  return {
    ...found,
    isNamed: plan.isNamed,
    warnings: [...(plan.isNamed ? [] : warningsAboutDefault(start, all)), notice, ...found.warnings],
    highestRevision: Math.max(plan.highestRevision, found.highestRevision),
  };
}

function otherTimelineAdvice({ timeline: { path }, end }: TimelineOverview): string {
  return (
    `timeline ${path}, which ends at ${describePoint(end)}, may have been production at that time. ` +
    `To use it instead, pass --timeline ${path}`
  );
}

async function locateInAncestry(all: readonly TimelineOverview[], target: ArchiveTarget): Promise<RestorePlan> {
  const { cluster, toTimeMs, toRevision = Number.POSITIVE_INFINITY, toIndex = Number.POSITIVE_INFINITY } = target;
  const wanted =
    cluster === undefined
      ? target.timeline
      : timelineOfCluster(all, { cluster, revision: toRevision, timeMs: toTimeMs, timeline: target.timeline });

  let overview = chooseTimeline(all, wanted);
  const warnings = wanted === undefined ? warningsAboutDefault(overview, all) : [];
  let parting: TimelineParent | undefined;
  for (let depth = 0; ; depth++) {
    const { timeline, parent } = overview;
    const byTime = toTimeMs === undefined ? undefined : await locateTime(overview, toTimeMs);
    const indexMax = Math.min(toIndex, parting?.index ?? toIndex);
    const checkpoints = (byTime ?? overview).checkpoints.filter(
      ({ revision, index }) => revision <= toRevision && index <= indexMax,
    );

    if (checkpoints.length > 0) {
      return {
        timeline,
        checkpoints: checkpoints.reverse(),
        chosen: overview,
        all,
        isNamed: wanted !== undefined,
        byTime,
        parting,
        warnings: [...warnings, ...(byTime?.warning === undefined ? [] : [byTime.warning])],
        highestRevision: highestRevisionOf(overview, all),
      };
    }

    const ancestor = all.find((other) => other.timeline.path === parent?.timeline);
    const isInherited =
      toRevision <= (parent?.revision ?? 0) || (toTimeMs !== undefined && toTimeMs < startOf(timeline));
    if (ancestor === undefined || !isInherited || wanted !== undefined || depth === all.length) {
      throw tooEarly(overview, ancestor);
    }

    const reason = overview.heartbeat?.header.reason;
    if (reason === "divergence" || reason === "fork") warnings.push(otherHistoryWarning(ancestor));
    parting = reason === "fork" ? parent : undefined;
    overview = ancestor;
  }
}

/**
 * Returns whether retention has deleted a checkpoint since it was listed. Retention deletes manifests first, oldest
 * first.
 */
export async function isPruned(timeline: Timeline, checkpoint: CheckpointInfo): Promise<boolean> {
  const [oldest] = await timeline.checkpoints();
  return oldest !== undefined && oldest.name > checkpoint.name;
}

/**
 * A member that finds another history cannot tell exactly where that begins. It may even be its own, from before its
 * disk was reverted.
 */
function otherHistoryWarning({ timeline }: TimelineOverview): string {
  return (
    `the cluster left timeline ${timeline.path} because that had another history, from a clone or from before a ` +
    "disk was reverted. The restored point may belong to it, unless it is older than that clone or disk image"
  );
}

function highestRevisionOf(root: TimelineOverview, all: readonly TimelineOverview[]): number {
  const family = new Set([root]);
  for (const { timeline } of family)
    for (const other of all)
      if (other.parent?.timeline === timeline.path && standingOf(other, all) !== "side branch") family.add(other);
  return Math.max(...Array.from(family, ({ end }) => end.revision));
}

function tooEarly(overview: TimelineOverview, ancestor: TimelineOverview | undefined): ArchiveError {
  const { path } = overview.timeline;
  const [oldest] = overview.checkpoints;
  const problem =
    oldest === undefined
      ? `nothing in timeline ${path} can be restored: no snapshot is in ${path}/checkpoints/`
      : `the target is before the oldest restorable point of timeline ${path}, which is ${describePoint(oldest)}`;
  if (ancestor === undefined) return new ArchiveError(problem);

  const { parent, heartbeat } = overview;
  const isFork = parent !== undefined && heartbeat?.header.reason === "fork";
  const caveat = isFork ? `. After revision ${parent.revision}, that may have another cluster's changes` : "";
  return new ArchiveError(
    `${problem}. For the history that it branched from, pass --timeline ${ancestor.timeline.path}${caveat}`,
  );
}

/** Decides from which timeline and checkpoint a point in time or a revision is restored. */
import type { ObjectStore } from "../../../ports/index.ts";
import { ArchiveError, describePoint } from "./archive-error.ts";
import type { TimelineParent } from "./checkpoint.ts";
import type { TimelineOverview } from "./choose-timeline.ts";
import { chooseTimeline, listTimelines, startOf, warningsAboutDefault } from "./choose-timeline.ts";
import { type ClusterIdentity, currentAt, timelineOfCluster, type WantedPoint } from "./cluster-history.ts";
import { locateTime, type TimeLocation } from "./locate-time.ts";
import type { CheckpointInfo } from "./object-names.ts";
import type { TimelineChoice } from "./point-warnings.ts";
import { ancestryOf, isSplit, standingOf } from "./production.ts";
import type { Timeline } from "./timeline.ts";

/** How the command that reads the archive selects a point. Errors and warnings use it in their advice. */
export interface PointSyntax {
  /** Returns the words that select a revision, or without one those that name the option. */
  revision(revision?: number): string;
  /** The remark that follows advice to pass `--to-index`; empty if the command has that flag. */
  readonly indexNote: string;
}

/** The syntax of `etcdutl snapshot restore`. */
const restoreSyntax: PointSyntax = {
  revision: (revision) => (revision === undefined ? "--to-revision" : `--to-revision ${revision}`),
  indexNote: "",
};

/** The point to restore. Without a revision, a time or an index it is the newest one. */
export interface ArchiveTarget extends WantedPoint {
  /**
   * The index of the last entry to apply. Unlike a revision or a time, an index always identifies the same state, even
   * as the archive grows.
   */
  readonly toIndex?: number | undefined;
  /** If set, the point must be part of this cluster's history. */
  readonly cluster?: ClusterIdentity | undefined;
  /** The differences of the reading command from `etcdutl snapshot restore`. */
  readonly syntax?: Partial<PointSyntax>;
}

/** The timeline that holds a target, and the checkpoints from which it can be reached. */
export interface RestorePlan extends TimelineChoice {
  readonly timeline: Timeline;
  readonly syntax: PointSyntax;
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

  const own = cluster && timelineOfCluster(all, cluster, {});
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
    (other.wasProduction || other.heartbeat?.header.choice !== undefined) && plan.chosen.completeAtMs < startOf(other);
  if (!wasProduction || current.length > 1)
    return { ...plan, warnings: [...plan.warnings, ...others.map(otherTimelineAdvice)] };

  const { path } = other;
  const found = await locateInAncestry(all, { ...target, timeline: path });
  const notice = `using timeline ${path}, which was production at that time and has since been superseded`;
  return {
    ...found,
    isNamed: plan.isNamed,
    warnings: [...(plan.isNamed ? [] : warningsAboutDefault(start, all)), notice, ...found.warnings],
    highestRevision: Math.max(plan.highestRevision, found.highestRevision),
  };
}

function otherTimelineAdvice({ path, end }: TimelineOverview): string {
  return (
    `timeline ${path}, which ends at ${describePoint(end)}, may have been production at that time. ` +
    `To use it instead, pass --timeline ${path}`
  );
}

async function locateInAncestry(all: readonly TimelineOverview[], target: ArchiveTarget): Promise<RestorePlan> {
  const { cluster, toTimeMs, toRevision = Number.POSITIVE_INFINITY, toIndex = Number.POSITIVE_INFINITY } = target;
  const wanted = cluster === undefined ? target.timeline : timelineOfCluster(all, cluster, target);

  const syntax = { ...restoreSyntax, ...target.syntax };

  let overview = chooseTimeline(all, wanted);
  const line = ancestryOf(overview, all);
  const warnings = wanted === undefined ? warningsAboutDefault(overview, all) : [];
  let parting: TimelineParent | undefined;
  for (let depth = 1; ; depth++) {
    const { timeline, parent } = overview;
    const byTime = toTimeMs === undefined ? undefined : await locateTime(overview, toTimeMs, syntax.revision());
    const indexMax = Math.min(toIndex, parting?.index ?? toIndex);
    const checkpoints = (byTime ?? overview).checkpoints.filter(
      ({ revision, index }) => revision <= toRevision && index <= indexMax,
    );

    if (checkpoints.length > 0) {
      return {
        timeline,
        syntax,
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

    const ancestor = line[depth];
    const isInherited =
      toRevision <= (parent?.revision ?? 0) || (toTimeMs !== undefined && toTimeMs < startOf(overview));
    if (ancestor === undefined || !isInherited || wanted !== undefined) throw tooEarly(overview, ancestor);

    if (isSplit(overview)) warnings.push(otherHistoryWarning(ancestor));
    parting = overview.reason === "fork" ? parent : undefined;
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
function otherHistoryWarning({ path }: TimelineOverview): string {
  return (
    `the cluster left timeline ${path} because that had another history, from a clone or from before a ` +
    "disk was reverted. The restored point may belong to it, unless it is older than that clone or disk image"
  );
}

function highestRevisionOf(root: TimelineOverview, all: readonly TimelineOverview[]): number {
  const family = new Set([root]);
  for (const { path } of family)
    for (const other of all)
      if (other.parent?.timeline === path && standingOf(other, all) !== "side branch") family.add(other);
  return Math.max(...Array.from(family, ({ end }) => end.revision));
}

function tooEarly(overview: TimelineOverview, ancestor: TimelineOverview | undefined): ArchiveError {
  const { path, parent, reason, checkpoints } = overview;
  const [oldest] = checkpoints;
  const problem =
    oldest === undefined
      ? `nothing in timeline ${path} can be restored: no snapshot is in ${path}/checkpoints/`
      : `the target is before the oldest restorable point of timeline ${path}, which is ${describePoint(oldest)}`;
  if (ancestor === undefined) return new ArchiveError(problem);

  const isFork = parent !== undefined && reason === "fork";
  const caveat = isFork ? `. After revision ${parent.revision}, that may have another cluster's changes` : "";
  return new ArchiveError(
    `${problem}. For the history that it branched from, pass --timeline ${ancestor.path}${caveat}`,
  );
}

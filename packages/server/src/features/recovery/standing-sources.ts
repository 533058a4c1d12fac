/**
 * The sources of an empty start that can stay in a configuration: the chart's `restore.url`, and `--replica-of`. Each
 * is an operator's choice only once. It is spent when the cluster's own backup shows that the cluster has used it, and
 * then taken writes.
 */
import {
  ancestryOf,
  chooseTimeline,
  currentTimelines,
  describePoint,
  hasOwnWrites,
  openQuestions,
  type Place,
  ranAt,
  type TimelineOverview,
} from "../backup/archive/index.ts";

/** Returns the timelines that began with the restore that `digest` identifies, and that production may be on. */
export function timelinesRestoredBy(
  digest: string,
  all: readonly TimelineOverview[],
  askers: Place,
): TimelineOverview[] {
  const candidates = currentTimelines(all).flatMap((one) => [one, ...openQuestions(one, all, askers)]);
  return candidates.filter(({ heartbeat }) => heartbeat?.header.restoredBy?.digest === digest);
}

/** Returns why `restore.url` must not be restored again, given the timelines that it began; undefined if it may be. */
export function whyRestoreIsSpent(restored: readonly TimelineOverview[], revisionBump: number): string | undefined {
  for (const one of restored) {
    if (one.heartbeat?.header.restoredBy?.isInherited !== true && !(one.hasSnapshot && hasOwnWrites(one, []))) continue;

    return (
      `restore.url has been restored before, and ${describeWrites(one)}. To restore those writes, remove restore.url ` +
      "from the values. To give them up and repeat the same restore, add " +
      `--bump-revision=${revisionBump} and --mark-compacted to restore.extraArgs. ` +
      'Then run "helm upgrade", and delete the waiting pods'
    );
  }
  return undefined;
}

/** The timelines in a cluster's own backup and in that of `--replica-of`, which may be the same. */
export interface ReplicaEvidence {
  readonly own: readonly TimelineOverview[];
  readonly primary: readonly TimelineOverview[];
  /** The timeline that `--replica-timeline` names, if it is set. */
  readonly timeline: string | undefined;
  readonly askers: Place;
}

/** Returns why empty members must not become a replica; undefined if they may. */
export function whyReplicaIsSpent(evidence: ReplicaEvidence): string | undefined {
  const written = findUnfollowedWrites(evidence);
  if (written === undefined) return undefined;

  return (
    `--replica-of is set, but ${describeWrites(written)}, which a replica would not continue. ` +
    "To restore those writes, remove --replica-of. To become a replica anyway, remove --bootstrap-from-backup. " +
    "Then restart the members"
  );
}

function findUnfollowedWrites({ own, primary, timeline, askers }: ReplicaEvidence) {
  const isIn = (some: readonly TimelineOverview[], path: string | undefined) => some.some((one) => one.path === path);
  const all = [...primary, ...own.filter((one) => !isIn(primary, one.path))];
  const ownCurrent = currentTimelines(own).filter(({ hasSnapshot }) => hasSnapshot);

  const source =
    timeline === undefined ? currentTimelines(primary).at(-1) : chooseTimeline(primary, timeline, "--replica-timeline");
  if (source === undefined) return ownCurrent.at(-1);

  // A replica uploads nothing, so a timeline from one of these addresses is that of a cluster that took writes.
  if (timeline === undefined && ranAt(source, askers) && isIn(own, source.path)) return source;

  // In a fail-back, the primary continues this cluster's timeline. A named one is chosen over the others beside it.
  const isUnfollowed = ({ path }: TimelineOverview) =>
    isIn(own, path) && !isIn(ancestryOf(source, all), path) && (timeline === undefined || !isIn(primary, path));
  const isPromotion = ({ reason, parent }: TimelineOverview) =>
    reason === "promotion" && isIn(primary, parent?.timeline);
  const wasPromoted = (one: TimelineOverview) => ancestryOf(one, all).some(isPromotion);

  // The timeline of the promotion may have been pruned.
  const isLater = ({ checkpoints: [first], lastWrite }: TimelineOverview) =>
    (first?.timeMs ?? 0) > source.completeAtMs || lastWrite.timeMs > source.mayHaveRunMs;
  const spent = ownCurrent.filter((one) => wasPromoted(one) || isLater(one));
  return [...openQuestions(source, primary, askers), ...spent].findLast(isUnfollowed);
}

function describeWrites({ path, end }: TimelineOverview): string {
  return `timeline ${path} of this cluster's backup has later writes, up to ${describePoint(end)}`;
}

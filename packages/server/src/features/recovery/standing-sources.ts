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
  findLaterWrites,
  hasOwnWrites,
  type TimelineOverview,
} from "../backup/archive/index.ts";

/** Returns the timelines that began with the restore that `digest` identifies, and that production may be on. */
export async function timelinesRestoredBy(
  digest: string,
  { all, addresses }: { readonly all: readonly TimelineOverview[]; readonly addresses: readonly string[] },
): Promise<TimelineOverview[]> {
  const candidates = new Set(currentTimelines(all));
  for (const one of [...candidates])
    for (const later of await findLaterWrites(one, all, addresses)) candidates.add(later);
  return [...candidates].filter(({ heartbeat }) => heartbeat?.header.restoredBy?.digest === digest);
}

/** Returns why `restore.url` must not be restored again, given the timelines that it began; undefined if it may be. */
export async function whyRestoreIsSpent(
  restored: readonly TimelineOverview[],
  { revisionBump }: { readonly revisionBump: number },
): Promise<string | undefined> {
  for (const one of restored) {
    if (one.heartbeat?.header.restoredBy?.isInherited !== true && !(await hasOwnWrites(one))) continue;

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
  readonly addresses: readonly string[];
}

/** Returns why empty members must not become a replica; undefined if they may. */
export async function whyReplicaIsSpent(evidence: ReplicaEvidence): Promise<string | undefined> {
  const written = await findUnfollowedWrites(evidence);
  if (written === undefined) return undefined;

  return (
    `--replica-of is set, but ${describeWrites(written)}, which a replica would not continue. ` +
    "To restore those writes, remove --replica-of. To become a replica anyway, remove --bootstrap-from-backup. " +
    "Then restart the members"
  );
}

async function findUnfollowedWrites({ own, primary, timeline, addresses }: ReplicaEvidence) {
  const isIn = (some: readonly TimelineOverview[], path: string | undefined) =>
    some.some((one) => one.timeline.path === path);
  const all = [...primary, ...own.filter((one) => !isIn(primary, one.timeline.path))];
  const ownCurrent = currentTimelines(own).filter(({ checkpoints }) => checkpoints.length > 0);

  const source = timeline === undefined ? currentTimelines(primary).at(-1) : chooseTimeline(primary, timeline);
  if (source === undefined) return ownCurrent.at(-1);

  // A replica uploads nothing, so a timeline from one of these addresses is that of a cluster that took writes.
  if (timeline === undefined && addresses.includes(source.heartbeat?.address ?? "") && isIn(own, source.timeline.path))
    return source;

  // In a fail-back, the primary continues this cluster's timeline. A named one is chosen over the others beside it.
  const isUnfollowed = ({ timeline: { path } }: TimelineOverview) =>
    isIn(own, path) && !ancestryOf(source, all).includes(path) && (timeline === undefined || !isIn(primary, path));
  const isPromotion = ({ heartbeat, parent }: TimelineOverview) =>
    heartbeat?.header.reason === "promotion" && isIn(primary, parent?.timeline);
  const wasPromoted = (one: TimelineOverview) =>
    all.some((other) => isPromotion(other) && ancestryOf(one, all).includes(other.timeline.path));

  // The timeline of the promotion may have been pruned.
  const beganLater = ({ checkpoints: [first] }: TimelineOverview) => (first?.timeMs ?? 0) > source.completeAtMs;
  const spent = ownCurrent.filter((one) => wasPromoted(one) || beganLater(one));
  return [...(await findLaterWrites(source, all)), ...spent].findLast(isUnfollowed);
}

function describeWrites({ timeline, end }: TimelineOverview): string {
  return `timeline ${timeline.path} of this cluster's backup has later writes, up to ${describePoint(end)}`;
}

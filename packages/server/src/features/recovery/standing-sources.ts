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

  const isPromotionFromPrimary = ({ heartbeat, parent }: TimelineOverview) =>
    heartbeat?.header.reason === "promotion" && isIn(primary, parent?.timeline);
  for (const one of ownCurrent) {
    const ancestry = ancestryOf(one, all);
    const promotion = all.find((other) => ancestry.includes(other.timeline.path) && isPromotionFromPrimary(other));
    if (promotion === undefined) continue;

    // In a shared backup, the promoted cluster would follow itself. In a fail-back, the primary continues its timeline.
    const isSelf = one.timeline.path === source.timeline.path && addresses.includes(one.heartbeat?.address ?? "");
    const isContinued = ancestryOf(source, all).includes(one.timeline.path);
    const isWritten = async () => promotion.timeline.path !== one.timeline.path || (await hasOwnWrites(one));
    if ((isSelf || !isContinued) && (await isWritten())) return one;
  }

  return (await findLaterWrites(source, all)).findLast((one) => isIn(own, one.timeline.path));
}

function describeWrites({ timeline, end }: TimelineOverview): string {
  return `timeline ${timeline.path} of this cluster's backup has later writes, up to ${describePoint(end)}`;
}

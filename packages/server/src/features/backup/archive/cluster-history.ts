/**
 * Finds the timeline that holds a running cluster's history. Revisions cannot identify it, because other clusters have
 * the same ones.
 */
import { ArchiveError } from "./archive-error.ts";
import { chooseTimeline } from "./choose-timeline.ts";
import type { TimelineOverview } from "./lineage.ts";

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

interface Wanted {
  readonly cluster: ClusterIdentity;
  readonly revision: number;
  readonly timeline: string | undefined;
}

/**
 * Returns the timeline from which a revision of the cluster's own history can be read. Throws `UnrelatedArchiveError`
 * if there is none.
 */
export function timelineOfCluster(all: readonly TimelineOverview[], { cluster, revision, timeline }: Wanted): string {
  const id = cluster.id.toString(16);
  const own = all.filter(({ timeline: { path } }) =>
    cluster.timeline === undefined ? path.startsWith(`${id}/`) : path === cluster.timeline,
  );

  if (own.length === 0) {
    const subject = cluster.timeline === undefined ? `cluster ${id}` : `timeline ${cluster.timeline}`;
    throw new UnrelatedArchiveError(`the archive is not a backup of this cluster: it holds nothing of ${subject}`);
  }

  if (timeline === undefined) {
    const line = sharingRevision(own.length === 1 ? own[0]! : chooseTimeline(own, undefined), { all, revision });
    const holder = line.find(({ checkpoints }) => checkpoints.some((one) => one.revision <= revision));
    return (holder ?? line.at(-1)!).timeline.path;
  }

  const chosen = chooseTimeline(all, timeline);
  if (own.some((one) => sharingRevision(one, { all, revision }).includes(chosen))) return chosen.timeline.path;

  throw new UnrelatedArchiveError(
    `revision ${revision} of timeline ${chosen.timeline.path} is not part of this cluster's history`,
  );
}

/**
 * Returns the timeline `start`, and each of its ancestors that has the same history up to `revision` because the fork
 * happened at or after that revision.
 */
function sharingRevision(
  start: TimelineOverview,
  { all, revision }: { readonly all: readonly TimelineOverview[]; readonly revision: number },
): TimelineOverview[] {
  const line = new Set([start]);
  for (const { parent } of line) {
    const ancestor = all.find(({ timeline }) => timeline.path === parent?.timeline);
    if (ancestor !== undefined && revision <= parent!.revision) line.add(ancestor);
  }
  return [...line];
}

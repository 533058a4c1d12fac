/**
 * Finds the cluster that has taken a member's place while its data was away. That happens if members with
 * `--bootstrap-from-backup` start once without their volumes: they restore the backup, and serve it at their addresses.
 */
import { addressHash, formatId } from "../../state/membership/index.ts";
import {
  type ArchivePoint,
  ancestryOf,
  currentTimelines,
  findLaterWrites,
  hasTakenPlace,
  type TimelineOverview,
} from "../backup/archive/index.ts";

/** The facts in a member's data that identify its timeline and its cluster's addresses. */
export interface Predecessor {
  readonly timeline: string;
  readonly clusterId: bigint;
  readonly membership: { readonly members: readonly { readonly peerUrls: readonly string[] }[] };
}

/** The timeline that has replaced a member's own, and its end. */
export interface Successor extends ArchivePoint {
  readonly timeline: string;
  /** Whether the backup has writes that the member's timeline lacks, or has given some of its writes up. */
  readonly differs: boolean;
}

/** Returns the successor among the timelines of an archive, if there is one. Rejects if the store fails. */
export async function findSuccessor(
  { timeline, clusterId, membership }: Predecessor,
  all: readonly TimelineOverview[],
): Promise<Successor | undefined> {
  // A replica and a restored member name another cluster's timeline, and a member that is behind an earlier one.
  const own = all.findLast((one) => one.timeline.clusterId === formatId(clusterId));
  const current = currentTimelines(all);
  if (own?.timeline.path !== timeline || current.includes(own)) return undefined;

  const addresses = membership.members.map(({ peerUrls }) => formatId(addressHash(peerUrls)));
  const successor = current.findLast((one) => hasTakenPlace(one, own, addresses));
  if (successor === undefined) return undefined;

  const ancestry = ancestryOf(successor, all);
  const continuesEnd = all.some(
    ({ timeline: { path }, parent }) =>
      ancestry.includes(path) && parent?.timeline === timeline && parent.index >= own.end.index,
  );
  const differs = !continuesEnd || (await findLaterWrites(own, all, addresses)).length > 0;
  return { ...successor.end, timeline: successor.timeline.path, differs };
}

/**
 * The histories of an archive as an operator sees them, one for each timeline, and the choice of the default. It needs
 * no key.
 */
import type { ObjectStore } from "../../../ports/index.ts";
import { ArchiveError } from "./archive-error.ts";
import type { TimelineParent } from "./checkpoint.ts";
import { chooseTimeline, findTimelines, listTimelines } from "./choose-timeline.ts";
import type { TimelineReason } from "./heartbeat.ts";
import { setDefaultTimeline, standingOf, type TimelineOverview, type TimelineStanding } from "./lineage.ts";
import type { ArchivePoint } from "./object-names.ts";

/** The summary of one timeline. */
export interface ArchivedHistory {
  /** The path of the timeline, as `--timeline` takes it. */
  readonly timeline: string;
  readonly standing: TimelineStanding;
  readonly parent: TimelineParent | undefined;
  /** The last archived entry: its index, revision and time. */
  readonly end: ArchivePoint;
  /** The time up to which the timeline is known to hold every change. */
  readonly completeAtMs: number;
  /** Whether the timeline has a snapshot yet. */
  readonly isRestorable: boolean;
  /**
   * Why the timeline began, its last uploader as `host:/data/dir`, and the ID of its newest key, if its heartbeats
   * record them.
   */
  readonly reason: TimelineReason | undefined;
  readonly uploader: string | undefined;
  readonly keyId: string | undefined;
}

/** Summarizes the timelines of an archive, oldest first. The list is empty if the archive is. */
async function listHistories(store: ObjectStore): Promise<ArchivedHistory[]> {
  const all = await findTimelines(store);
  return all.map((one) => historyOf(one, all));
}

/**
 * Makes the timeline with this path or ID supersede all others that exist now, and returns the histories afterwards.
 * Without `timeline`, it confirms the present default. Throws an `ArchiveError` if the timeline has not become the
 * default.
 */
export async function makeDefault(store: ObjectStore, timeline: string | undefined): Promise<ArchivedHistory[]> {
  const all = await listTimelines(store);
  const chosen = chooseTimeline(all, timeline);
  await setDefaultTimeline(chosen, all);

  const histories = await listHistories(store);
  if (histories.some((one) => one.timeline === chosen.timeline.path && one.standing === "default")) return histories;
  throw new ArchiveError("a running cluster wrote to the archive at the same moment: run the command again");
}

/** Summarizes one of the timelines of an archive. */
export function historyOf(one: TimelineOverview, all: readonly TimelineOverview[]): ArchivedHistory {
  const { timeline, parent, end, completeAtMs, checkpoints, heartbeat } = one;
  return {
    timeline: timeline.path,
    standing: standingOf(one, all),
    parent,
    end: { index: end.index, revision: end.revision, timeMs: end.timeMs },
    completeAtMs,
    isRestorable: checkpoints.length > 0,
    reason: heartbeat?.header.reason,
    uploader: heartbeat?.uploader,
    keyId: heartbeat?.keyId || undefined,
  };
}

/**
 * The histories of an archive as an operator sees them, one for each timeline, and the choice of the default. It needs
 * no key.
 */

import type { ObjectStore } from "../../../ports/index.ts";
import { ArchiveError } from "./archive-error.ts";
import type { TimelineOverview } from "./choose-timeline.ts";
import { chooseTimeline, earlierStateOf, listTimelines } from "./choose-timeline.ts";
import { sendNotice } from "./heartbeat.ts";
import type { TimelineStanding } from "./production.ts";
import { endsOf, recordFor, standingOf } from "./production.ts";
import { writeRecord } from "./production-record.ts";

/** The summary of one timeline. */
export interface ArchivedHistory extends Pick<TimelineOverview, "parent" | "end" | "completeAtMs" | "reason"> {
  /** The path of the timeline, as `--timeline` takes it. */
  readonly timeline: string;
  readonly standing: TimelineStanding;
  /** The last uploader as `host:/data/dir`, and the ID of the newest key, if the heartbeats record them. */
  readonly uploader: string | undefined;
  readonly keyId: string | undefined;
}

/**
 * Makes the timeline with this path or ID the default, and gives up the writes that the others have now. Without
 * `timeline`, it confirms the present default. Returns its path, or throws an `ArchiveError`.
 */
export async function makeDefault(store: ObjectStore, timeline: string | undefined): Promise<string> {
  const before = await listTimelines(store);
  const chosen = chooseTimeline(before, timeline);
  if (!chosen.hasSnapshot && earlierStateOf(chosen, before) === undefined)
    throw new ArchiveError(`timeline ${chosen.path} has no complete snapshot yet`);

  // A cluster that has moved is chosen where it runs now, not where an earlier record had it.
  const place = { peerUrls: chosen.heartbeat?.peerUrls ?? chosen.place.peerUrls };
  await writeRecord(
    store,
    recordFor({ ...chosen, place }, before, { origin: "set-default", ends: endsOf(before) }),
    before,
  );
  await sendNotice(chosen.timeline);

  const all = await listTimelines(store);
  if (all.some((one) => one.path === chosen.path && standingOf(one, all) === "default")) return chosen.path;
  throw new ArchiveError("another production record was written at the same moment: run the command again");
}

/** Summarizes one of the timelines of an archive. */
export function historyOf(one: TimelineOverview, all: readonly TimelineOverview[]): ArchivedHistory {
  const { path, parent, end, completeAtMs, reason, heartbeat } = one;
  return {
    timeline: path,
    standing: standingOf(one, all),
    parent,
    end: { index: end.index, revision: end.revision, timeMs: end.timeMs },
    completeAtMs,
    reason,
    uploader: heartbeat?.uploader,
    keyId: heartbeat?.keyId || undefined,
  };
}

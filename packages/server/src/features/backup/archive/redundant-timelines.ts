/**
 * Finds the timelines that are no history of their own: those without writes, and those whose writes are all in another
 * timeline. Up to release 1.3, two members of a new cluster could each start a timeline, and one was then abandoned.
 *
 * Revisions cannot show this, because users, leases and v2 keys have none, so the entries are read. A timeline that is
 * damaged or cannot be decrypted counts as a history.
 */
import { DecodeError } from "@etcd-ts/proto";
import { type Entry, EntryType } from "@etcd-ts/raft";
import { isClientWrite } from "../../../member/index.ts";
import { isArchiveDamage } from "./archive-error.ts";
import { currentTimelines, type TimelineOverview } from "./lineage.ts";
import { fingerprintAt, fingerprintOf } from "./segment.ts";

/** The maximum number of entries that are searched for a write. A longer timeline counts as a history. */
const entriesMax = 1_000;

/** Returns the timelines with `isBlank` and `isRedundant` set. At least one of the current timelines stays current. */
export async function markRedundant(all: readonly TimelineOverview[]): Promise<TimelineOverview[]> {
  const current = currentTimelines(all);
  const blank = new Set<TimelineOverview>();
  const repeated = new Set<TimelineOverview>();
  for (const one of all.length === 1 ? [] : current.filter(isWholeBootstrap)) {
    try {
      if (await hasNoWrites(one)) blank.add(one);
      else if (current.length > 1 && (await isRepeated(one, all))) repeated.add(one);
    } catch (error) {
      if (!isArchiveDamage(error) && !(error instanceof DecodeError)) throw error;
    }
  }

  const histories = current.filter((one) => !blank.has(one) && !repeated.has(one));
  const inUse = current.filter((one) => !blank.has(one) || !isAbandoned(one));
  const kept = [histories, inUse].find(({ length }) => length > 0) ?? current;
  return all.map((one) => ({
    ...one,
    isBlank: blank.has(one),
    isRedundant: current.includes(one) && !kept.includes(one),
  }));
}

/** Returns whether a timeline has no parent, and still has the newest objects that its heartbeat reports. */
function isWholeBootstrap({ heartbeat, end }: TimelineOverview): boolean {
  return heartbeat?.header.reason === "bootstrap" && end.index >= heartbeat.complete.index;
}

/** Returns whether a timeline's cluster has not responded to the announcement of a later timeline. */
function isAbandoned({ heartbeat, timeline }: TimelineOverview): boolean {
  return heartbeat?.notice !== undefined && heartbeat.notice !== timeline.path;
}

async function hasNoWrites(one: TimelineOverview): Promise<boolean> {
  const { timeline, checkpoints, end } = one;
  // A cluster that was restored from a snapshot file has data before it has uploaded any.
  if (checkpoints[0] === undefined) return end.index === 0 && isAbandoned(one);
  if (checkpoints[0].index > 0 || end.revision > 1 || end.index > entriesMax) return false;

  let index = 0;
  for await (const { entries, segment } of timeline.entriesAfter({ index })) {
    if (entries.some(isClientWrite)) return false;
    index = segment.index;
  }
  return index >= end.index;
}

function isRequest({ type, data }: Entry): boolean {
  return type === EntryType.normal && data.length > 0;
}

/**
 * Returns whether a longer timeline has the last request of `one`, and so the same log up to it. Other entries prove
 * nothing, because they have no unique ID.
 */
async function isRepeated({ timeline, end }: TimelineOverview, all: readonly TimelineOverview[]): Promise<boolean> {
  const longer = all.filter(
    (other) => isWholeBootstrap(other) && other.checkpoints.length > 0 && other.end.index > end.index,
  );
  const tail = longer.length === 0 ? undefined : await timeline.lastSegment(end.index);
  const last = tail && (await timeline.read(tail)).entries.findLast(isRequest);
  if (last === undefined) return false;

  for (const { timeline: other } of longer) {
    const [segment] = await other.listSegments(last.index, 1);
    if (segment === undefined || segment.firstIndex > last.index) continue;
    if (fingerprintAt(await other.read(segment), last.index) === fingerprintOf(last)) return true;
  }
  return false;
}

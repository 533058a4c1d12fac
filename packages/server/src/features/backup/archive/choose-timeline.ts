/** Lists the timelines of an archive, and picks one: the one that the user names, or else the default. */

import type { ObjectStore } from "../../../ports/index.ts";
import { ArchiveError, asDamage, describePoint, failureOf } from "./archive-error.ts";
import type { TimelineParent } from "./checkpoint.ts";
import { type Heartbeat, lastWriteOf, newestHeartbeat, overdueMsOf } from "./heartbeat.ts";
import { type ArchivePoint, type CheckpointInfo, compactTime } from "./object-names.ts";
import {
  ancestryOf,
  clusterOf,
  currentTimelines,
  emptyFacts,
  hasOwnWrites,
  isSplit,
  openQuestions,
  type Standing,
  standingIn,
  standingOf,
  type TimelineFacts,
} from "./production.ts";
import { listRecords, readRecords } from "./production-record.ts";
import { Timeline } from "./timeline.ts";
import { unrecordedStanding } from "./unrecorded-default.ts";

/** A timeline, summarized from its listing and its newest heartbeat or manifest. */
interface ListedTimeline extends TimelineFacts {
  readonly timeline: Timeline;
  readonly checkpoints: readonly CheckpointInfo[];
  readonly end: ArchivePoint;
  /** The Unix time in milliseconds up to which the timeline is known to hold every change. */
  readonly completeAtMs: number;
  /** The timeline that this one continues. Undefined if there is none, or no heartbeat or manifest is readable. */
  readonly parent: TimelineParent | undefined;
  readonly heartbeat: Heartbeat | undefined;
  readonly isEncrypted: boolean;
}

/** A timeline and its standing in its archive. */
export interface TimelineOverview extends ListedTimeline, Standing {
  /** The paths of the timelines that were production's just before this one. */
  readonly predecessors: readonly string[];
}

const clusterPattern = /^[0-9a-f]{1,16}$/;
const timelinePattern = /^\d{8}T\d{6}Z-[0-9a-f]{8}$/;

/** Returns the ID for a timeline that starts now. IDs sort by time; `random` is a 32-bit number. */
export function newTimelineId(timeMs: number, random: number): string {
  return `${compactTime(timeMs).replace(/\.\d+/, "")}-${random.toString(16).padStart(8, "0")}`;
}

/** Returns the time in the ID of a timeline plus one second, because the ID drops the fraction of a second. */
export function startOf({ startMs }: TimelineFacts): number {
  return startMs + 1000;
}

/** Lists the timelines that are not empty, oldest first. Throws `ArchiveError` if there is none. */
export async function listTimelines(store: ObjectStore): Promise<TimelineOverview[]> {
  const found = await findTimelines(store);
  if (found.length === 0) throw new ArchiveError(`no backup found at ${store.url}: use the cluster's --backup-url`);
  return found;
}

/** Like `listTimelines`, but returns an empty list for an empty archive instead of throwing. */
export async function findTimelines(store: ObjectStore): Promise<TimelineOverview[]> {
  // Read the records first, so that the timelines which they name are among those listed.
  const { named, newest } = await readRecords(store);

  const paths = new Set(newest.map(({ timeline }) => timeline));
  for (const cluster of (await store.folders("")).filter((name) => clusterPattern.test(name)))
    for (const id of await store.folders(`${cluster}/`)) if (timelinePattern.test(id)) paths.add(`${cluster}/${id}`);

  const found: ListedTimeline[] = [];
  for (const path of paths) {
    const record = newest.find(({ timeline }) => timeline === path);
    const one = await listTimeline(new Timeline(store, path), record?.peerUrls ?? []);
    // A default whose objects are missing stays listed, so that its archive does not look empty.
    if (record !== undefined || one.heartbeat !== undefined || one.hasSnapshot || one.end.index > 0) found.push(one);
  }

  found.sort((a, b) => a.startMs - b.startMs || a.end.timeMs - b.end.timeMs);
  return found.map((one) => ({
    ...one,
    ...(newest.length > 0 ? standingIn(one.path, newest, named) : unrecordedStanding(one, found)),
    predecessors: [
      ...named.filter((path, at) => named[at - 1] === one.path && path !== one.path),
      ...(one.heartbeat?.header.supersedes.map(({ timeline }) => timeline) ?? []),
    ],
  }));
}

/** Returns a text that changes with the records, the clusters, and the timelines of this one's cluster. */
export async function summarizeFolders(timeline: Timeline): Promise<string> {
  const { store } = timeline;
  const [record] = await listRecords(store);
  return [record?.name, await store.folders(""), await store.folders(`${clusterOf(timeline)}/`)].join();
}

async function listTimeline(timeline: Timeline, recordedUrls: readonly string[]): Promise<ListedTimeline> {
  // Read the heartbeat first, so that the listings include everything that it reports as complete.
  const heartbeat = await newestHeartbeat(timeline);
  const empty = emptyFacts(timeline.path);
  const checkpoints = await timeline.checkpoints();
  const newest = checkpoints.at(-1);
  const firstIndex = (newest?.index ?? 0) + 1;
  const complete = heartbeat?.complete ?? { index: 0, timeMs: 0 };
  const recent = complete.index > firstIndex ? await timeline.lastSegment(complete.index) : undefined;
  const last = recent ?? (await timeline.lastSegment(firstIndex)) ?? newest;

  const end = last ?? { ...empty.end, timeMs: startOf(empty) };
  const completeAtMs = end.index >= complete.index ? Math.max(end.timeMs, complete.timeMs) : end.timeMs;
  const origin =
    heartbeat?.keyId === undefined
      ? await originIn(timeline, newest)
      : { parent: heartbeat.header.parent, isEncrypted: heartbeat.keyId !== "" };

  const { peerUrls = [], uploader, address: urlsHash, stoppedAtMs, heldNumber = 0 } = heartbeat ?? {};
  const reason = heartbeat?.header.reason;
  const ranMs = Math.max(stoppedAtMs ?? 0, complete.timeMs, last?.timeMs ?? empty.startMs);
  return {
    ...empty,
    timeline,
    checkpoints,
    end,
    completeAtMs,
    heartbeat,
    reason,
    ranMs,
    heldNumber,
    ...origin,
    place: {
      peerUrls: [...new Set([...peerUrls, ...recordedUrls])],
      host: hostOf(uploader),
      ...(peerUrls.length === 0 && { urlsHash }),
    },
    // Missing objects may have had writes.
    lastWrite: lastWriteOf(heartbeat, end.index >= complete.index ? end : complete),
    hasSnapshot: newest !== undefined,
    beganEmpty: reason === "bootstrap" && (checkpoints[0]?.index ?? 0) === 0,
    // Without heartbeats, an idle cluster cannot be told from a stopped one.
    mayHaveRunMs: stoppedAtMs ?? (heartbeat ? ranMs + overdueMsOf(heartbeat) : Number.POSITIVE_INFINITY),
    isStopped: heartbeat?.activity === "stopped",
  };
}

/** Returns the host in the description of an uploader, `host:/data/dir`. */
export function hostOf(uploader: string | undefined): string | undefined {
  return uploader?.split(":")[0];
}

/**
 * Reads a timeline's `parent` and `isEncrypted` from a checkpoint manifest, for use when no heartbeat has them.
 * `isEncrypted` is true only if the read fails with `wrongKey`.
 */
async function originIn(timeline: Timeline, checkpoint: CheckpointInfo | undefined) {
  try {
    return { parent: checkpoint && (await timeline.manifest(checkpoint)).parent, isEncrypted: false };
  } catch (error) {
    return { parent: undefined, isEncrypted: failureOf(asDamage(error)) === "wrongKey" };
  }
}

/**
 * Returns the timeline with the path or ID `wanted`, or else the default. Throws an `ArchiveError` that lists the
 * choices, and names the `flag` that selects one.
 */
export function chooseTimeline(
  all: readonly TimelineOverview[],
  wanted?: string,
  flag = "--timeline",
): TimelineOverview {
  const matching =
    wanted === undefined
      ? currentTimelines(all)
      : all.filter(({ path }) => [path, path.split("/")[1]].includes(wanted));
  if (matching[0] !== undefined && matching.length === 1) return matching[0];

  const problem =
    wanted === undefined
      ? "the archive holds more than one history"
      : `the archive has no timeline ${JSON.stringify(wanted)}`;
  const choices = all.map((one) => `\n  ${one.path}, up to ${describePoint(one.end)}: ${describeStanding(one, all)}`);
  throw new ArchiveError(`${problem}. Choose one with ${flag}:${choices.join("")}`);
}

/**
 * Returns where the newest restorable state of a timeline is. If its cluster was lost before its first snapshot, that
 * is the point of an earlier timeline from which it began; undefined in any other case.
 */
export function earlierStateOf(
  start: TimelineOverview,
  all: readonly TimelineOverview[],
): { readonly timeline: string; readonly toIndex: number } | undefined {
  const [, ...ancestors] = ancestryOf(start, all);
  let one = start;
  for (const ancestor of ancestors) {
    // A snapshot that the heartbeat lists has been deleted. After a fork or divergence, the parent is foreign.
    const { parent, heartbeat } = one;
    if (one.hasSnapshot || parent === undefined || heartbeat?.checkpoints.trim() !== "" || isSplit(one)) break;

    if (ancestor.hasSnapshot) return { timeline: ancestor.path, toIndex: Math.min(parent.index, ancestor.end.index) };
    one = ancestor;
  }
  return undefined;
}

function describeStanding(one: TimelineOverview, all: readonly TimelineOverview[]): string {
  const origin = one.reason === undefined ? "" : `, origin: ${one.reason}`;
  const uploader = one.heartbeat?.uploader === undefined ? "" : `, from ${one.heartbeat.uploader}`;
  return `${standingOf(one, all)}${origin}${uploader}, complete until ${new Date(one.completeAtMs).toISOString()}`;
}

/**
 * Returns warnings that the default timeline, `chosen`, may be the wrong one, for a reader that has named no timeline.
 */
export function warningsAboutDefault(chosen: TimelineOverview, all: readonly TimelineOverview[]): string[] {
  const open = openQuestions(chosen, all);
  return all.flatMap((other) => {
    const isUnsettled = hasOwnWrites(other, all) && other.lastWrite.index > (other.settledIndex ?? 0);
    if (other !== chosen && isUnsettled && other.ranMs > chosen.mayHaveRunMs && !open.includes(other))
      return (
        `timeline ${other.path} was written later, ` +
        `but is not the default (${describeStanding(other, all)}). Choose one with --timeline`
      );

    if (other.path !== chosen.parent?.timeline || other.heartbeat !== undefined) return [];
    return (
      `timeline ${chosen.path} branched from ${other.path}, which has no heartbeats to prove ` +
      `that it had ended. If the branch was a test, pass --timeline ${other.path}`
    );
  });
}

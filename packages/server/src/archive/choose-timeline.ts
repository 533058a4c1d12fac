/**
 * Finds the timelines of an archive and picks one. A timeline is superseded if another one branched from it and it has archived
 * nothing since. If exactly one is not superseded, it is the default. Otherwise the user must choose: taking the most recently
 * written one could restore a test copy in place of production.
 */
import type { ObjectStore } from "../ports/index.ts";
import { ArchiveError, describePoint, isArchiveDamage } from "./archive-error.ts";
import type { TimelineParent } from "./checkpoint.ts";
import { type ArchivePoint, type CheckpointInfo, compactTime } from "./object-names.ts";
import { Timeline } from "./timeline.ts";

/** A timeline, and what its listing and its newest manifest say. */
export interface TimelineOverview {
  readonly timeline: Timeline;
  readonly checkpoints: readonly CheckpointInfo[];
  readonly end: ArchivePoint;
  /** Undefined if the timeline has no parent, or its manifest cannot be read. */
  readonly parent: TimelineParent | undefined;
}

const clusterPattern = /^[0-9a-f]{1,16}$/;
const timelinePattern = /^\d{8}T\d{6}Z-[0-9a-f]{8}$/;

/** Returns the ID for a timeline that starts now. IDs sort by time; `random` is a 32-bit number. */
export function newTimelineId(timeMs: number, random: number): string {
  return `${compactTime(timeMs).replace(/\.\d+/, "")}-${random.toString(16).padStart(8, "0")}`;
}

/** Returns the time in the ID of a timeline, rounded up to a whole second. */
export function startOf({ path }: Timeline): number {
  return Date.parse(path.replace(/^.*\/(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z.*$/, "$1-$2-$3T$4:$5:$6Z")) + 1000;
}

/** Lists the timelines that are not empty, oldest first. Throws `ArchiveError` if there is none. */
export async function listTimelines(store: ObjectStore): Promise<TimelineOverview[]> {
  const found: TimelineOverview[] = [];
  for (const cluster of (await store.folders("")).filter((name) => clusterPattern.test(name))) {
    for (const id of (await store.folders(`${cluster}/`)).filter((name) => timelinePattern.test(name))) {
      const overview = await overviewOf(new Timeline(store, `${cluster}/${id}`));
      if (overview !== undefined) found.push(overview);
    }
  }
  if (found.length === 0) throw new ArchiveError(`no backup found at ${store.url}: use the cluster's --backup-url`);
  return found.sort((a, b) => startOf(a.timeline) - startOf(b.timeline) || a.end.timeMs - b.end.timeMs);
}

async function overviewOf(timeline: Timeline): Promise<TimelineOverview | undefined> {
  const checkpoints = await timeline.checkpoints();
  const newest = checkpoints.at(-1);
  const end = (await timeline.lastSegment((newest?.index ?? 0) + 1)) ?? newest;
  if (end === undefined) return undefined;
  try {
    return { timeline, checkpoints, end, parent: newest && (await timeline.manifest(newest)).parent };
  } catch (error) {
    if (!isArchiveDamage(error)) throw error;
    return { timeline, checkpoints, end, parent: undefined };
  }
}

function idOf({ timeline }: TimelineOverview): string {
  return timeline.path.split("/")[1]!;
}

/** Returns the timelines that no other one has superseded. */
export function currentTimelines(all: readonly TimelineOverview[]): TimelineOverview[] {
  const supersedes = ({ parent, checkpoints }: TimelineOverview, { timeline, end }: TimelineOverview) =>
    parent?.timeline === timeline.path && end.timeMs <= checkpoints[0]!.timeMs;
  return all.filter((one) => !all.some((other) => supersedes(other, one)));
}

/** Returns the timeline with the path or ID `wanted`, or else the default. Throws an `ArchiveError` that lists the choices. */
export function chooseTimeline(all: readonly TimelineOverview[], wanted: string | undefined): TimelineOverview {
  const matching =
    wanted === undefined ? currentTimelines(all) : all.filter((one) => [one.timeline.path, idOf(one)].includes(wanted));
  if (matching.length === 1) return matching[0]!;
  const problem =
    wanted === undefined
      ? "the archive holds more than one history"
      : `the archive has no timeline ${JSON.stringify(wanted)}`;
  const choices = all.map(({ timeline, end }) => `\n  ${timeline.path}, up to ${describePoint(end)}`);
  throw new ArchiveError(`${problem}. Choose one with --timeline:${choices.join("")}`);
}

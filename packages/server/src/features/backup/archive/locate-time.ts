/**
 * Finds where a target time falls in a timeline. The order of the log is reliable, but its timestamps are not: a
 * timestamp that steps back shows that a clock was ahead before the step, or behind after it. The timestamps of that
 * period are corrected before they are compared with the target.
 */

import { ignoreDamage } from "./archive-error.ts";
import type { TimelineOverview } from "./choose-timeline.ts";
import type { ArchivePoint, CheckpointInfo, SegmentInfo } from "./object-names.ts";

/** Consecutive points whose times were off by at least `offsetMs`; a positive offset means that the clock was ahead. */
export interface ClockEpisode {
  readonly first: number;
  readonly last: number;
  readonly offsetMs: number;
}

/** The part of a timeline that precedes a restore's target time. */
export interface TimeLocation {
  /** The checkpoints that precede the target time, oldest first. */
  readonly checkpoints: readonly CheckpointInfo[];
  /** All entries up to this index count as earlier than the target time, whatever their timestamps say. */
  readonly throughIndex: number;
  /** Whether the entries after `throughIndex` count as later, although a slow clock has dated them earlier. */
  readonly endsThere: boolean;
  /** A message for the operator, set if a wrong clock makes the result an estimate. */
  readonly warning: string | undefined;
}

/** The largest backward step in time that counts as ordinary clock skew between two members, and causes no warning. */
const skewMsMax = 1_000;

/**
 * Returns the part of a timeline that precedes `timeMs`. Lists only nearby segments, unless the checkpoints show a
 * wrong clock. `revisionOption` is what a warning advises instead of a time.
 */
export async function locateTime(
  overview: TimelineOverview,
  timeMs: number,
  revisionOption: string,
): Promise<TimeLocation> {
  const { timeline, checkpoints } = overview;
  let points = await pointsAround(overview, timeMs);
  // A segment's name has only the time of its last entry, so download the segments at the target and at each clock
  // step.
  const rough = cutAt(points, timeMs);

  const positions = [rough.count, ...rough.episodes.flatMap(({ first, last }) => [first, last + 1])];
  for (const segment of new Set(positions.map((at) => points.slice(at).find(isSegment)))) {
    if (segment === undefined) continue;
    // The replay reports a corrupt segment if it needs that one.
    const content = await timeline.read(segment).catch(ignoreDamage);
    points = points.concat(content?.stamps.slice(0, -1) ?? []).sort((a, b) => a.index - b.index);
  }

  const { count, episodes } = cutAt(points, timeMs);
  const after = new Set(points.slice(count));
  const throughIndex = points[count - 1]?.index ?? -1;
  const doubtful = episodes.find(({ offsetMs }) => Math.abs(offsetMs) > skewMsMax);
  return {
    checkpoints: checkpoints.filter((checkpoint) => checkpoint.index <= throughIndex && !after.has(checkpoint)),
    throughIndex,
    endsThere: doubtful !== undefined && (points[count]?.timeMs ?? Number.POSITIVE_INFINITY) <= timeMs,
    warning: doubtful && describeEpisode(doubtful, points, revisionOption),
  };
}

function isSegment(point: ArchivePoint | undefined): point is SegmentInfo {
  return point !== undefined && "firstIndex" in point;
}

/**
 * Returns, in log order, the checkpoints and segment ends that are needed to decide where `timeMs` falls in the
 * timeline.
 */
async function pointsAround({ timeline, checkpoints, end }: TimelineOverview, timeMs: number): Promise<ArchivePoint[]> {
  const isOrdered = checkpoints.every((one, at) => one.timeMs <= (checkpoints[at + 1] ?? end).timeMs);
  const before = checkpoints.findLastIndex((checkpoint) => checkpoint.timeMs <= timeMs);
  const near = isOrdered ? checkpoints.slice(Math.max(0, before - 1), before + 3) : checkpoints;
  const [first] = near;
  const last = near.at(-1);
  if (first === undefined || last === undefined) return [];

  const lastIndex = last === checkpoints.at(-1) ? Number.POSITIVE_INFINITY : last.index;
  return [...(await timeline.segmentsBetween(first.index + 1, lastIndex)), ...near].sort((a, b) => a.index - b.index);
}

/** Returns how many of the points precede a time, and the periods of clock error that affect that number. */
export function cutAt(
  points: readonly { readonly timeMs: number }[],
  timeMs: number,
): { readonly count: number; readonly episodes: readonly ClockEpisode[] } {
  const times = points.map((point) => point.timeMs);
  const episodes: ClockEpisode[] = [];
  for (let at = 1; at < times.length; at++) {
    if (times[at]! >= times[at - 1]!) continue;
    const episode = episodeAt(times, at, timeMs);
    for (let i = episode.first; i <= episode.last; i++) times[i]! -= episode.offsetMs;
    episodes.push(episode);
  }

  const count = times.findLastIndex((time) => time <= timeMs) + 1;
  return { count, episodes: episodes.filter(({ first, last }) => first <= count && count <= last + 1) };
}

/**
 * Returns the period of clock error that explains why `times[at]` is earlier than `times[at - 1]`. Either the clock was
 * ahead, and there is a forward jump before `at`; or it fell behind, and there is a forward jump after `at`. If both
 * jumps are found, the explanation with the shorter period of uncertainty is chosen.
 */
function episodeAt(times: readonly number[], at: number, timeMs: number): ClockEpisode {
  const stepMs = times[at - 1]! - times[at]!;
  let first = at - 1;
  let last = at;
  while (first > 0 && times[first]! - times[first - 1]! < stepMs) first--;
  while (last + 1 < times.length && times[last + 1]! - times[last]! < stepMs) last++;
  const aheadMs = times[at]! - (times[first - 1] ?? Number.NEGATIVE_INFINITY);
  const behindMs = (times[last + 1] ?? Number.POSITIVE_INFINITY) - times[at - 1]!;

  // If there is no forward jump, the clock was wrong from the start or until the end. In that case, trust the side of
  // the backward step that contains the target.
  const hasJump = first > 0 || last + 1 < times.length;
  const wasAhead = hasJump ? aheadMs <= behindMs : timeMs < times[0]! || timeMs >= times[at - 1]!;
  return wasAhead ? { first, last: at - 1, offsetMs: stepMs } : { first: at, last, offsetMs: -stepMs };
}

function describeEpisode(
  { first, last, offsetMs }: ClockEpisode,
  points: readonly ArchivePoint[],
  option: string,
): string {
  const before = points.slice(0, Math.max(1, first)).findLast(({ revision }) => revision > 0)?.revision ?? 1;
  const after = points.slice(last).find(({ revision }) => revision > 0)?.revision ?? before;
  const error = `${Math.round(Math.abs(offsetMs) / 1000)} s ${offsetMs > 0 ? "ahead" : "behind"}`;
  return (
    `a clock was about ${error} between revisions ${before} and ${after}, so the point ` +
    `for this time is an estimate. Check the restored data, and use ${option} to choose another point`
  );
}

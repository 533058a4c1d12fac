/**
 * Compares segments that have entries in common. After a leader change those entries are equal. If both sides of a split cluster
 * have uploaded, they differ, and a replay would have to choose between them. The uploader and the readers share this
 * comparison, so the uploader replaces the checkpoint whenever a restore of the newest point would be refused.
 */

import { isArchiveDamage } from "./archive-error.ts";
import type { SegmentInfo } from "./object-names.ts";
import { fingerprintOf, type Segment } from "./segment.ts";
import type { Timeline } from "./timeline.ts";

/** Two segments that have entries in common, in listing order. */
export type Overlap = readonly [SegmentInfo, SegmentInfo];

/** The entries that a replay applies: those after the checkpoint at `afterIndex`, up to `throughIndex` or the timeline's end. */
export interface ReplayRange {
  readonly afterIndex: number;
  readonly throughIndex?: number | undefined;
}

/** A disagreement between objects of different histories. */
export interface Doubt {
  /** A message that names the objects. */
  readonly reason: string;
  /** The last index that a replay reaches without choosing between them. It is never below that of the replay's checkpoint. */
  readonly safeIndex: number;
}

/** Downloads a segment for comparison. Returns undefined to leave the segment out. */
export type SegmentReader = (segment: SegmentInfo) => Promise<Segment | undefined>;

/** Returns every pair of segments that overlap. `segments` must be in listing order. */
export function overlapsOf(segments: readonly SegmentInfo[]): Overlap[] {
  const overlaps: Overlap[] = [];
  for (const [at, right] of segments.entries()) {
    for (let before = at - 1; before >= 0 && segments[before]!.index >= right.firstIndex; before--)
      overlaps.push([segments[before]!, right]);
  }
  return overlaps;
}

/** Returns a reader that leaves out damaged and deleted segments, as a replay does. */
export function intactSegmentsOf(timeline: Timeline): SegmentReader {
  return (segment) =>
    timeline.read(segment).catch((error: unknown) => {
      if (!isArchiveDamage(error)) throw error;
      return undefined;
    });
}

/**
 * Returns the earliest conflict that makes the result of replaying `range` ambiguous, if there is one. Downloads only the segments
 * of overlaps that can affect the range. A segment that ends exactly at the checkpoint counts, because it can contradict one that
 * continues past the checkpoint.
 */
export async function findConflict(
  overlaps: readonly Overlap[],
  { afterIndex, throughIndex = Number.POSITIVE_INFINITY }: ReplayRange,
  read: SegmentReader,
): Promise<Doubt | undefined> {
  let conflict: Doubt | undefined;
  let cached: { readonly segment: SegmentInfo; readonly content: Segment | undefined } | undefined;
  for (const [left, right] of overlaps) {
    const limit = conflict?.safeIndex ?? throughIndex;
    if (left.index < afterIndex || right.index <= afterIndex) continue;
    if (Math.max(left.firstIndex, right.firstIndex, afterIndex + 1) > limit) continue;

    if (cached?.segment !== right) cached = { segment: right, content: await read(right) };
    const index = cached.content && firstDifference(await read(left), cached.content);
    if (index === undefined || index > limit) continue;

    const reason = `objects ${left.name} and ${right.name} belong to different histories`;
    conflict = { reason, safeIndex: Math.max(afterIndex, index - 1) };
  }

  return conflict;
}

function firstDifference(left: Segment | undefined, right: Segment): number | undefined {
  const { index: firstIndex } = right.entries[0]!;
  return left?.entries.find((entry) => {
    const other = right.entries[entry.index - firstIndex];
    return other !== undefined && fingerprintOf(other) !== fingerprintOf(entry);
  })?.index;
}

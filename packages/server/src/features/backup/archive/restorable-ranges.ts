/**
 * Derives from a listing which points of a timeline can be restored. No object is downloaded, so damage goes unnoticed.
 */
import type { TimelineOverview } from "./choose-timeline.ts";
import type { ArchivePoint, CheckpointInfo } from "./object-names.ts";

/** A checkpoint and the unbroken run of segments after it, up to the next checkpoint. */
export interface RestorableRange {
  readonly checkpoint: CheckpointInfo;
  /** The newest point that the unbroken run of segments reaches. */
  end: ArchivePoint;
  segmentCount: number;
  /** Whether entries after `end` are missing, although the timeline has later ones. */
  endsInGap: boolean;
}

/** Returns one range for each checkpoint, oldest first. */
export async function restorableRanges({ timeline, checkpoints, end }: TimelineOverview): Promise<RestorableRange[]> {
  const ranges: RestorableRange[] = [];
  for (const [at, checkpoint] of checkpoints.entries()) {
    const { index: lastIndex } = checkpoints[at + 1] ?? end;
    const range: RestorableRange = { checkpoint, end: checkpoint, segmentCount: 0, endsInGap: false };
    for await (const segment of timeline.segments(checkpoint.index + 1)) {
      if (range.end.index >= lastIndex || segment.firstIndex > lastIndex) break;
      if (segment.firstIndex > range.end.index + 1 || segment.index <= range.end.index) continue;
      range.end = segment;
      range.segmentCount++;
    }

    ranges.push({ ...range, endsInGap: range.end.index < lastIndex });
  }
  return ranges;
}

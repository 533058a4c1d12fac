/**
 * Decides whether a state may come from the other side of a split cluster. The timeline belongs to the writer of its newest heartbeat,
 * and is *settled* as far as that writer's segments reach. Beyond that, any disagreement between objects leaves both histories open.
 *
 * A checkpoint or a replica is *disputed* if a segment has another entry than its last one, or if it lies beyond such a disagreement.
 */

import { ArchiveDivergenceError, isArchiveDamage } from "./archive-error.ts";
import type { Heartbeat } from "./heartbeat.ts";
import type { ArchivePoint, CheckpointInfo, SegmentInfo } from "./object-names.ts";
import { type Doubt, findConflict, intactSegmentsOf, type Overlap, overlapsOf, type ReplayRange } from "./overlaps.ts";
import { fingerprintAt } from "./segment.ts";
import type { ReadPosition, Timeline } from "./timeline.ts";

/** How long a side must have gone on after a split before its state is used without a warning. */
const recentSplitMs = 3_600_000;

/** The last entry of a state. Its fingerprint is undefined or empty if it is unknown. */
export interface LastEntry extends ReadPosition {
  /** The name of the state in a message, such as `the replica`. */
  readonly owner: string;
}

/** A timeline and its newest heartbeat. Without a heartbeat, the whole timeline counts as settled. */
export interface TimelineHead {
  readonly timeline: Timeline;
  readonly heartbeat: Heartbeat | undefined;
}

/** A listing of the objects with which a state is compared. */
export interface Evidence extends TimelineHead {
  readonly segments: readonly SegmentInfo[];
  readonly overlaps: readonly Overlap[];
}

/** Whether the segments that hold or continue an index have a given entry there. Segments that cannot be read do not count. */
export interface Agreement {
  /** Whether one of them has that entry. */
  readonly isArchived: boolean;
  /** A message that names one with another entry, if there is any. */
  readonly contradiction: string | undefined;
}

/** Lists the evidence for states from `index` on. It downloads nothing. */
export async function listEvidence({ timeline, heartbeat }: TimelineHead, index: number): Promise<Evidence> {
  const segments = await timeline.listSegments(Math.min(index, completeIndexOf(heartbeat)));
  return { timeline, heartbeat, segments, overlaps: overlapsOf(segments) };
}

/** Returns the earliest reason why the result of replaying `range` may have the other side's changes, if there is one. */
export async function findDoubt(evidence: Evidence, range: ReplayRange): Promise<Doubt | undefined> {
  const { afterIndex, throughIndex = Number.POSITIVE_INFINITY } = range;
  const doubt =
    (await findConflict(evidence.overlaps, range, intactSegmentsOf(evidence.timeline))) ??
    (await findUnsettledSplit(evidence, throughIndex));
  return doubt && { ...doubt, safeIndex: Math.max(afterIndex, doubt.safeIndex) };
}

/** Returns a message that names the disagreeing objects if the state with this last entry is disputed. */
export async function findDispute(evidence: Evidence, entry: LastEntry): Promise<string | undefined> {
  const { contradiction } = await compareWithSegments(evidence, entry);
  if (contradiction !== undefined) return contradiction;

  const doubt = await findUnsettledSplit(evidence, entry.index);
  return doubt && `${doubt.reason}, and ${entry.owner} may belong to either`;
}

/**
 * Throws an `ArchiveDivergenceError` if a checkpoint is disputed, and rejects if its manifest cannot be read. Lists the segments
 * unless `source` has them.
 */
export async function checkUndisputed(checkpoint: CheckpointInfo, source: TimelineHead | Evidence): Promise<void> {
  // Every history begins with the empty store.
  if (checkpoint.index === 0) return;

  const entry = await lastEntryOf(source.timeline, checkpoint);
  const evidence = "segments" in source ? source : await listEvidence(source, checkpoint.index);
  const dispute = await findDispute(evidence, entry);
  if (dispute !== undefined) throw new ArchiveDivergenceError(dispute);
}

/**
 * Returns a warning if segments show a split shortly before `point`, even a settled one: the side that kept the timeline may be a
 * clone. The search starts at the newest of `checkpoints` that is `recentSplitMs` older, or else at the oldest. They are sorted newest first.
 */
export async function findEarlierSplit(
  { timeline, checkpoints }: { readonly timeline: Timeline; readonly checkpoints: readonly CheckpointInfo[] },
  point: Pick<ArchivePoint, "index" | "timeMs">,
): Promise<string | undefined> {
  const earlier = checkpoints.filter(({ index }) => index < point.index);
  const start = earlier.find(({ timeMs }) => timeMs <= point.timeMs - recentSplitMs) ?? earlier.at(-1);
  if (start === undefined) return undefined;

  const segments: SegmentInfo[] = [];
  for await (const segment of timeline.segments(start.index)) {
    if (segment.firstIndex > point.index) break;
    segments.push(segment);
  }

  const range = { afterIndex: start.index, throughIndex: point.index };
  const split = await findConflict(overlapsOf(segments), range, intactSegmentsOf(timeline));
  if (split === undefined) return undefined;
  return `the cluster was split after index ${split.safeIndex}, and this state has only the side that kept the timeline: ${split.reason}`;
}

/** Downloads those of `segments` that hold or continue the index of `entry`, and compares them with it. */
export async function compareWithSegments(
  { timeline, segments }: Pick<Evidence, "timeline" | "segments">,
  { owner, index, fingerprint }: LastEntry,
): Promise<Agreement> {
  const read = intactSegmentsOf(timeline);
  const related = fingerprint ? segments.filter((one) => one.firstIndex - 1 <= index && index <= one.index) : [];

  let isArchived = false;
  let contradiction: string | undefined;
  for (const segment of related) {
    const content = await read(segment);
    const archived = content && fingerprintAt(content, index);
    if (archived === fingerprint) isArchived = true;
    else if (archived !== undefined)
      contradiction ??= `${owner} and object ${segment.name} belong to different histories`;
  }

  return { isArchived, contradiction };
}

/** Returns a disagreement beyond the settled part of the timeline that puts the state at `index` in doubt, if there is one. */
async function findUnsettledSplit(evidence: Evidence, index: number): Promise<Doubt | undefined> {
  const { timeline, heartbeat, overlaps } = evidence;
  const completeIndex = completeIndexOf(heartbeat);
  if (heartbeat === undefined || index <= completeIndex) return undefined;

  const uploader = await compareWithSegments(evidence, { owner: "the newest heartbeat", ...heartbeat.applied });
  const settledIndex = uploader.isArchived ? heartbeat.applied.index : completeIndex;
  if (index <= settledIndex) return undefined;

  // Two segments show where the histories part. Those that end at the settled index count, because either may be continued.
  const conflict = await findConflict(overlaps, { afterIndex: settledIndex - 1 }, intactSegmentsOf(timeline));
  if (conflict !== undefined) {
    const safeIndex = Math.max(settledIndex, conflict.safeIndex);
    return index <= safeIndex ? undefined : { ...conflict, safeIndex };
  }

  const reason = uploader.contradiction ?? (await contradictedCheckpoint(evidence, settledIndex));
  return reason === undefined ? undefined : { reason, safeIndex: settledIndex };
}

/** Describes the first checkpoint after `afterIndex` that a segment contradicts, if there is one. */
async function contradictedCheckpoint(evidence: Evidence, afterIndex: number): Promise<string | undefined> {
  const { timeline } = evidence;
  for (const checkpoint of (await timeline.checkpoints()).filter(({ index }) => index > afterIndex)) {
    try {
      const { contradiction } = await compareWithSegments(evidence, await lastEntryOf(timeline, checkpoint));
      if (contradiction !== undefined) return contradiction;
    } catch (error) {
      if (!isArchiveDamage(error)) throw error;
    }
  }
  return undefined;
}

async function lastEntryOf(timeline: Timeline, checkpoint: CheckpointInfo): Promise<LastEntry> {
  const { fingerprint } = await timeline.manifest(checkpoint);
  return { owner: `object ${checkpoint.name}`, index: checkpoint.index, fingerprint };
}

/** Returns the index up to which the heartbeat's writer has archived its entries; infinity if no uploader has written one. */
function completeIndexOf(heartbeat: Heartbeat | undefined): number {
  return heartbeat?.keyId === undefined ? Number.POSITIVE_INFINITY : heartbeat.complete.index;
}

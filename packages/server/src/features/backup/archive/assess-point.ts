/**
 * The one assessment of a restore point, for every reader of the archive and for the uploader. It decides whether a
 * state may have changes from the other side of a split cluster.
 *
 * Segments overlap after a leader change, and their common entries are then equal. If both sides of a split have
 * uploaded, they differ. The timeline belongs to the writer of its newest heartbeat, and is *settled* as far as that
 * writer's segments reach. A point is in doubt if:
 *
 * 1. a segment has another entry than the last one of the state that it starts from,
 * 2. a replay from that state would have to choose between two segments, or
 * 3. it lies beyond any disagreement that is not settled.
 */

import { ArchiveDivergenceError, asDamage, ignoreDamage } from "./archive-error.ts";
import type { Heartbeat } from "./heartbeat.ts";
import type { CheckpointInfo, SegmentInfo } from "./object-names.ts";
import { fingerprintAt, fingerprintOf, firstIndexOf, type Segment } from "./segment.ts";
import type { ReadPosition, Timeline } from "./timeline.ts";

/** The timeline of a point, and what the caller already knows about it. */
export interface PointSource {
  readonly timeline: Timeline;
  /** The newest heartbeat. Without one, the whole timeline counts as settled. */
  readonly heartbeat?: Heartbeat | undefined;
  /** The segments to compare, in listing order. Default: a new listing. */
  readonly segments?: readonly SegmentInfo[];
  /**
   * The comparisons that found no difference. A caller that keeps this set between assessments downloads nothing twice.
   */
  readonly agreed?: Set<string>;
  /** Whether a damaged segment after the base is an error. By default it is left out, as in a replay. */
  readonly isStrict?: boolean;
}

/** The last entry of a state other than a checkpoint. Its fingerprint is undefined or empty if it is unknown. */
export interface LastEntry extends ReadPosition {
  /** The name of the state in a message, such as `the replica`. */
  readonly owner: string;
}

/** The state that results from replaying the entries after `base` up to `throughIndex`; by default, `base` itself. */
export interface RestorePoint {
  readonly base: CheckpointInfo | LastEntry;
  readonly throughIndex?: number;
}

/** A disagreement between objects of different histories. */
export interface Doubt {
  /** A message that names the objects. */
  readonly reason: string;
  /** The last index that is not in doubt. It is below that of the base if the base cannot be used. */
  readonly safeIndex: number;
}

/** The objects that one assessment compares. */
interface Evidence extends PointSource {
  readonly segments: readonly SegmentInfo[];
  readonly agreed: Set<string>;
  /** Downloads a segment; undefined leaves it out. */
  read(segment: SegmentInfo): Promise<Segment | undefined>;
}

/**
 * Returns the earliest doubt about a point, or undefined if it can be used. Rejects if the manifest of its base cannot
 * be read.
 */
export async function assessPoint(source: PointSource, point: RestorePoint): Promise<Doubt | undefined> {
  const { base, throughIndex = base.index } = point;
  // Every history begins with the empty store.
  if (throughIndex === 0) return undefined;

  const entry = "owner" in base ? base : await lastEntryOf(source.timeline, base);
  const evidence = await evidenceOf(source, base.index);
  const { contradiction } = await compareEntry(evidence, entry);
  if (contradiction !== undefined) return { reason: contradiction, safeIndex: base.index - 1 };

  const unsettled = await unsettledSplit(evidence, throughIndex);
  if (unsettled !== undefined && unsettled.safeIndex < base.index)
    return { ...unsettled, reason: `${unsettled.reason}, and ${entry.owner} may belong to either` };

  return (await compareSegments(evidence, base.index, throughIndex)) ?? unsettled;
}

/** Like `assessPoint`, but throws an `ArchiveDivergenceError` if the point is in doubt. */
export async function rejectDoubt(source: PointSource, point: RestorePoint): Promise<void> {
  const doubt = await assessPoint(source, point);
  if (doubt !== undefined) throw new ArchiveDivergenceError(doubt.reason);
}

/**
 * Passes the first of `checkpoints` that is not in doubt to `load`, and goes on to the next one if either step finds
 * damage. Returns what was loaded, if anything, and the reason why the first checkpoint was skipped.
 */
export async function loadFirstUsable<Loaded>(
  source: PointSource,
  checkpoints: readonly CheckpointInfo[],
  load: (checkpoint: CheckpointInfo) => Promise<Loaded>,
): Promise<{ readonly loaded: Loaded | undefined; readonly damage: Error | undefined }> {
  let damage: Error | undefined;
  for (const checkpoint of checkpoints) {
    try {
      await rejectDoubt(source, { base: checkpoint });
      return { loaded: await load(checkpoint), damage };
    } catch (error) {
      const found = asDamage(error);
      damage ??= found;
    }
  }
  return { loaded: undefined, damage };
}

async function evidenceOf(source: PointSource, baseIndex: number): Promise<Evidence> {
  const { timeline, heartbeat, agreed = new Set(), isStrict = false } = source;
  const segments = source.segments ?? (await timeline.listSegments(Math.min(baseIndex, completeIndexOf(heartbeat))));

  const read = (segment: SegmentInfo) =>
    isStrict && segment.index > baseIndex ? timeline.read(segment) : timeline.read(segment).catch(ignoreDamage);
  return { timeline, heartbeat, segments, agreed, read };
}

/**
 * Compares an entry with the segments that hold or continue its index. Reports whether one has it, and whether one has
 * another.
 */
async function compareEntry({ segments, agreed, read }: Evidence, { owner, index, fingerprint }: LastEntry) {
  const related = fingerprint ? segments.filter((one) => one.firstIndex - 1 <= index && index <= one.index) : [];

  let isArchived = false;
  let contradiction: string | undefined;
  for (const segment of related) {
    const key = `${segment.name} ${index} ${fingerprint}`;
    const content = agreed.has(key) ? undefined : await read(segment);
    const archived = content && fingerprintAt(content, index);

    if (archived === fingerprint) agreed.add(key);
    else if (archived !== undefined)
      contradiction ??= `${owner} and object ${segment.name} belong to different histories`;
    isArchived ||= agreed.has(key);
  }

  return { isArchived, contradiction };
}

/**
 * Returns the earliest difference between two segments that a replay after `afterIndex` would meet. Downloads only the
 * overlapping segments that can affect it. One that ends exactly at `afterIndex` counts, because it can contradict one
 * that continues from there.
 */
async function compareSegments(
  { segments, agreed, read }: Evidence,
  afterIndex: number,
  throughIndex: number,
): Promise<Doubt | undefined> {
  let doubt: Doubt | undefined;
  let cached: { readonly segment: SegmentInfo; readonly content: Segment | undefined } | undefined;
  for (const [left, right] of overlapsOf(segments)) {
    const key = `${left.name} ${right.name}`;
    const limit = doubt?.safeIndex ?? throughIndex;
    if (left.index < afterIndex || right.index <= afterIndex || agreed.has(key)) continue;
    if (Math.max(left.firstIndex, right.firstIndex, afterIndex + 1) > limit) continue;

    if (cached?.segment !== right) cached = { segment: right, content: await read(right) };
    const index = cached.content && firstDifference(await read(left), cached.content);
    if (index === undefined) agreed.add(key);
    if (index === undefined || index > limit) continue;

    const reason = `objects ${left.name} and ${right.name} belong to different histories`;
    doubt = { reason, safeIndex: Math.max(afterIndex, index - 1) };
  }

  return doubt;
}

/**
 * Returns a disagreement beyond the settled part of the timeline that puts the state at `index` in doubt, if there is
 * one.
 */
async function unsettledSplit(evidence: Evidence, index: number): Promise<Doubt | undefined> {
  const { heartbeat } = evidence;
  const completeIndex = completeIndexOf(heartbeat);
  if (heartbeat === undefined || index <= completeIndex) return undefined;

  const uploader = await compareEntry(evidence, { owner: "the newest heartbeat", ...heartbeat.applied });
  const settledIndex = uploader.isArchived ? heartbeat.applied.index : completeIndex;
  if (index <= settledIndex) return undefined;

  // Two segments show where the histories part. Those that end at the settled index count, because either may be
  // continued.
  const difference = await compareSegments(evidence, settledIndex - 1, Number.POSITIVE_INFINITY);
  if (difference !== undefined) {
    const safeIndex = Math.max(settledIndex, difference.safeIndex);
    return index <= safeIndex ? undefined : { ...difference, safeIndex };
  }

  const reason = uploader.contradiction ?? (await contradictedCheckpoint(evidence, settledIndex));
  return reason === undefined ? undefined : { reason, safeIndex: settledIndex };
}

/** Describes the first checkpoint after `afterIndex` that a segment contradicts, if there is one. */
async function contradictedCheckpoint(evidence: Evidence, afterIndex: number): Promise<string | undefined> {
  const { timeline } = evidence;
  for (const checkpoint of (await timeline.checkpoints()).filter(({ index }) => index > afterIndex)) {
    const found = await lastEntryOf(timeline, checkpoint)
      .then((entry) => compareEntry(evidence, entry))
      .catch(ignoreDamage);
    if (found?.contradiction !== undefined) return found.contradiction;
  }
  return undefined;
}

/** Yields every pair of segments that have entries in common. `segments` must be in listing order. */
function* overlapsOf(segments: readonly SegmentInfo[]): Generator<readonly [SegmentInfo, SegmentInfo]> {
  for (const [at, right] of segments.entries()) {
    for (let before = at - 1; before >= 0 && segments[before]!.index >= right.firstIndex; before--)
      yield [segments[before]!, right];
  }
}

function firstDifference(left: Segment | undefined, right: Segment): number | undefined {
  const firstIndex = firstIndexOf(right);
  return left?.entries.find((entry) => {
    const other = right.entries[entry.index - firstIndex];
    return other !== undefined && fingerprintOf(other) !== fingerprintOf(entry);
  })?.index;
}

async function lastEntryOf(timeline: Timeline, checkpoint: CheckpointInfo): Promise<LastEntry> {
  const { fingerprint } = await timeline.manifest(checkpoint);
  return { owner: `object ${checkpoint.name}`, index: checkpoint.index, fingerprint };
}

/**
 * Returns the index up to which the heartbeat's writer has archived its entries; infinity if no uploader has written
 * one.
 */
function completeIndexOf(heartbeat: Heartbeat | undefined): number {
  return heartbeat?.keyId === undefined ? Number.POSITIVE_INFINITY : heartbeat.complete.index;
}

/**
 * Decides whether a state may come from the other side of a split cluster. A checkpoint or a replica is identified by its last entry.
 * That entry is *disputed* if a segment has another one at its index, or if the archive has two histories between the newest
 * heartbeat and that index, so that the last uploader has not confirmed either.
 */

import { ArchiveDivergenceError } from "./archive-error.ts";
import type { Heartbeat } from "./heartbeat.ts";
import type { CheckpointInfo, SegmentInfo } from "./object-names.ts";
import { describeConflict, findConflict, intactSegmentsOf, overlapsOf } from "./overlaps.ts";
import { fingerprintAt } from "./segment.ts";
import type { ReadPosition, Timeline } from "./timeline.ts";

/** The last entry of a state. Its fingerprint is undefined or empty if it is unknown. */
export interface LastEntry extends ReadPosition {
  /** The name of the state in a message, such as `the replica`. */
  readonly owner: string;
}

/** A timeline and its newest heartbeat. */
interface Source {
  readonly timeline: Timeline;
  /** The uploader leaves this out, because it knows its own history. */
  readonly heartbeat: Heartbeat | undefined;
}

/** The objects with which an entry is compared. */
export interface Evidence extends Source {
  /** The segments that end at the entry's index or the heartbeat's, whichever is lower, or later; in listing order. */
  readonly segments: readonly SegmentInfo[];
}

/** Lists the evidence for entries from `index` on. It downloads nothing. */
export async function listEvidence({ timeline, heartbeat }: Source, index: number): Promise<Evidence> {
  const segments = await timeline.listSegments(Math.min(index, heartbeat?.applied.index || index));
  return { timeline, heartbeat, segments };
}

/** Returns an error that names the disagreeing objects if `entry` is disputed. Segments that cannot be read dispute nothing. */
export async function findDispute(evidence: Evidence, entry: LastEntry): Promise<ArchiveDivergenceError | undefined> {
  const reason = (await contradictionOf(evidence, entry)) ?? (await unconfirmedSplitBefore(evidence, entry));
  return reason === undefined ? undefined : new ArchiveDivergenceError(reason);
}

/**
 * Throws an `ArchiveDivergenceError` if a checkpoint is disputed, and rejects if its manifest cannot be read. Lists the segments
 * unless `source` has them.
 */
export async function checkUndisputed(checkpoint: CheckpointInfo, source: Source | Evidence): Promise<void> {
  const { name, index } = checkpoint;
  // Every history begins with the empty store.
  if (index === 0) return;

  const { fingerprint } = await source.timeline.manifest(checkpoint);
  const evidence = "segments" in source ? source : await listEvidence(source, index);
  const dispute = await findDispute(evidence, { owner: `object ${name}`, index, fingerprint });
  if (dispute !== undefined) throw dispute;
}

/** Describes the first segment that holds or continues another entry at the index of `entry`, if there is one. */
async function contradictionOf({ timeline, segments }: Evidence, entry: LastEntry): Promise<string | undefined> {
  const { owner, index, fingerprint } = entry;
  if (!fingerprint) return undefined;

  const read = intactSegmentsOf(timeline);
  for (const segment of segments.filter((one) => one.firstIndex - 1 <= index && index <= one.index)) {
    const content = await read(segment);
    const archived = content && fingerprintAt(content, index);
    if (archived !== undefined && archived !== fingerprint)
      return `${owner} and object ${segment.name} belong to different histories`;
  }

  return undefined;
}

/** Describes a split between the newest heartbeat and `entry`, if there is one. */
async function unconfirmedSplitBefore(evidence: Evidence, entry: LastEntry): Promise<string | undefined> {
  const { timeline, heartbeat, segments } = evidence;
  const { index = 0, fingerprint } = heartbeat?.applied ?? {};
  if (index === 0 || index > entry.index) return undefined;

  if (index === entry.index && fingerprint && entry.fingerprint) {
    const isConfirmed = fingerprint === entry.fingerprint;
    return isConfirmed ? undefined : `${entry.owner} and the newest heartbeat belong to different histories`;
  }

  const range = { afterIndex: index, throughIndex: entry.index };
  const conflict = await findConflict(overlapsOf(segments), range, intactSegmentsOf(timeline));
  const split = conflict
    ? describeConflict(conflict)
    : await contradictionOf(evidence, { owner: "the newest heartbeat", index, fingerprint });
  return split && `${split}, and ${entry.owner} may belong to either`;
}

/**
 * A timeline: the checkpoints and segments of one uninterrupted history, in the folder `<cluster ID>/<timeline ID>`.
 * Segments may overlap, because two members can upload at the same time during a leader change. Their common entries
 * are equal, unless the cluster was split (see `assess-point.ts`).
 */

import type { Entry } from "@etcd-ts/raft";
import { required } from "../../../lib/assert.ts";
import type { ObjectStore } from "../../../ports/index.ts";
import { ArchiveDivergenceError, ArchiveError, ArchiveGapError, asDamage } from "./archive-error.ts";
import type { CheckpointManifest } from "./checkpoint.ts";
import { decodeHeader } from "./json-header.ts";
import { listObjects } from "./list-objects.ts";
import {
  type ArchivePoint,
  type CheckpointInfo,
  parseCheckpointName,
  parseSegmentName,
  partName,
  type SegmentInfo,
  segmentName,
  segmentsFrom,
} from "./object-names.ts";
import { readAhead } from "./read-ahead.ts";
import {
  decodeSegment,
  encodeSegment,
  fingerprintAt,
  fingerprintOf,
  firstIndexOf,
  type Segment,
  type Stamp,
} from "./segment.ts";

/** The entries of one segment that follow those already read, and their stamps. */
export interface EntryRun {
  readonly segment: SegmentInfo;
  readonly entries: readonly Entry[];
  readonly stamps: readonly Stamp[];
}

/**
 * The last entry that a reader has. If `fingerprint` is set, the reader also detects segments of a diverged history.
 */
export interface ReadPosition {
  readonly index: number;
  readonly fingerprint?: string | undefined;
}

const partsAhead = 3;
const segmentsAhead = 6;
/** How many further segments are tried as a substitute for one that is missing or damaged. */
const substitutesMax = 16;

/** Reads and appends to one timeline. It caches nothing, so every call sees what has been uploaded since. */
export class Timeline {
  readonly store: ObjectStore;
  /** The folder of the timeline: `<cluster ID>/<timeline ID>`. */
  readonly path: string;

  constructor(store: ObjectStore, path: string) {
    this.store = store;
    this.path = path;
  }

  /** Lists the complete checkpoints, oldest first. */
  async checkpoints(): Promise<CheckpointInfo[]> {
    const found: CheckpointInfo[] = [];
    for await (const { name } of listObjects(this.store, `${this.path}/checkpoints/`)) {
      const checkpoint = parseCheckpointName(name);
      if (checkpoint !== undefined) found.push(checkpoint);
    }
    return found;
  }

  /** Downloads the manifest of a checkpoint. */
  async manifest({ name }: CheckpointInfo): Promise<CheckpointManifest> {
    return decodeHeader(name, await this.store.get(name)) as CheckpointManifest;
  }

  /** Streams the store content of a checkpoint, in the format of `member/snapshot/store-content.ts`. */
  async *content(checkpoint: CheckpointInfo): AsyncGenerator<Uint8Array> {
    const { partCount } = await this.manifest(checkpoint);
    const names = Array.from({ length: partCount }, (_, part) => partName(checkpoint.name, part));
    for await (const { result } of readAhead(names, partsAhead, (name) => this.store.get(name))) yield await result;
  }

  /** Lists the segments that end at `index` or later, ordered by their last index. */
  async *segments(index = 0): AsyncGenerator<SegmentInfo> {
    for await (const { name } of listObjects(this.store, `${this.path}/segments/`, segmentsFrom(this.path, index))) {
      const segment = parseSegmentName(name);
      if (segment !== undefined) yield segment;
    }
  }

  /**
   * Returns what `segments` yields, up to `countMax`. A long segment is listed far from its first entry, so a
   * comparison needs many.
   */
  async listSegments(index: number, countMax = Number.POSITIVE_INFINITY): Promise<SegmentInfo[]> {
    const found: SegmentInfo[] = [];
    for await (const segment of this.segments(index)) {
      found.push(segment);
      if (found.length === countMax) break;
    }
    return found;
  }

  /** Lists the segments that end at `index` or later, up to the first one that begins after `lastIndex`. */
  async segmentsBetween(index: number, lastIndex: number): Promise<SegmentInfo[]> {
    const found: SegmentInfo[] = [];
    for await (const segment of this.segments(index)) {
      if (segment.firstIndex > lastIndex) break;
      found.push(segment);
    }
    return found;
  }

  /** Returns the last of the segments that end at `index` or later, if there is any. */
  async lastSegment(index: number): Promise<SegmentInfo | undefined> {
    let last: SegmentInfo | undefined;
    for await (const segment of this.segments(index)) last = segment;
    return last;
  }

  /**
   * Returns the newest archived point, without checking that it can be restored; undefined if the timeline is empty.
   */
  async end(): Promise<ArchivePoint | undefined> {
    const checkpoint = (await this.checkpoints()).at(-1);
    return (await this.lastSegment((checkpoint?.index ?? 0) + 1)) ?? checkpoint;
  }

  /** Downloads and decodes a segment. */
  async read(segment: SegmentInfo): Promise<Segment> {
    return decodeSegment(segment, await this.store.get(segment.name));
  }

  /** Uploads a segment. `revision` is the newest revision that its entries are known to reach. */
  async append(segment: Segment, revision: number): Promise<SegmentInfo> {
    const { index, timeMs } = required(segment.stamps.at(-1), "a segment has a stamp");
    const covered = { index, firstIndex: firstIndexOf(segment), revision, timeMs };
    const name = segmentName(this.path, covered);
    await this.store.put(name, encodeSegment(segment));
    return { name, ...covered };
  }

  /**
   * Yields every entry after `position` exactly once, in order, up to the present end of the timeline. To follow a
   * growing timeline, call it again. At a gap, or at an object that is missing or damaged, it throws an error for which
   * `isArchiveDamage` holds.
   */
  async *entriesAfter(position: ReadPosition): AsyncGenerator<EntryRun> {
    let at = position;
    let obstacle: Error | undefined;
    let tried = 0;
    const reading = readAhead(this.segments(at.index + 1), segmentsAhead, (segment) => this.read(segment));
    for await (const { item: segment, result } of reading) {
      if (segment.index <= at.index) continue;

      const run = await result.then((content) => runAfter(at, segment, content)).catch(asDamage);
      if (run instanceof Error) {
        obstacle ??= run;
        if (++tried > substitutesMax) break;
        continue;
      }

      obstacle = undefined;
      tried = 0;
      at = { index: segment.index, fingerprint: fingerprintOf(required(run.entries.at(-1), "a run has entries")) };
      yield run;
    }

    if (obstacle !== undefined) throw obstacle;
  }
}

/** Returns the part of a segment after `at`. Throws `ArchiveError` if the segment does not continue from there. */
function runAfter(at: ReadPosition, segment: SegmentInfo, content: Segment): EntryRun {
  const { previous, entries, stamps } = content;
  const known = at.index + 1 - segment.firstIndex;
  if (known < 0) {
    const absent = `entries ${at.index + 1} to ${segment.firstIndex - 1}`;
    if (previous !== undefined) throw new ArchiveError(`object ${previous.name} is missing: no object holds ${absent}`);
    throw new ArchiveGapError(`the archive has a gap before object ${segment.name}: ${absent} were not uploaded`);
  }

  const fingerprint = fingerprintAt(content, at.index);
  if (fingerprint !== undefined && at.fingerprint !== undefined && fingerprint !== at.fingerprint) {
    throw new ArchiveDivergenceError(
      `object ${segment.name} belongs to a history that has diverged at or before entry ${at.index}`,
    );
  }

  return { segment, entries: entries.slice(known), stamps: stamps.filter(({ index }) => index > at.index) };
}

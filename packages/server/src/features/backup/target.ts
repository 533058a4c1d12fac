/** The cluster's timeline as one member tracks it, both while uploading and on standby. */

import { required } from "../../lib/assert.ts";
import { type ArchivePoint, HeartbeatWatcher, Timeline } from "./archive/index.ts";
import { ArchiveProgress } from "./archive-progress.ts";
import type { BackupContext } from "./backup-context.ts";
import { SegmentWriter } from "./segment-writer.ts";
import { readTimelineRecord, type TimelineRecord } from "./timeline-record.ts";

/** The readers and the writer of the timeline that a record names. */
export class Target {
  readonly record: TimelineRecord;
  readonly progress: ArchiveProgress;
  readonly writer: SegmentWriter;
  readonly heartbeats: HeartbeatWatcher;
  /**
   * The latest incarnation of the uploader that is known to have this cluster's history. `ownPoint` is the newest
   * restorable point that was seen while that incarnation was uploading.
   */
  ownIncarnation: string | undefined;
  ownPoint: ArchivePoint | undefined;
  /** Returns whether the timeline record still names this timeline. */
  readonly isCurrent: () => boolean;

  constructor(context: BackupContext, record: TimelineRecord) {
    const { member, options } = context;
    const timeline = new Timeline(options.store, required(record.timeline, "a usable record names a timeline"));
    this.record = record;
    this.progress = new ArchiveProgress(timeline);
    this.writer = new SegmentWriter(context, this.progress);
    this.heartbeats = new HeartbeatWatcher(timeline, member.ports.clock);
    this.isCurrent = () => readTimelineRecord(member.v2).timeline === timeline.path;
  }
}

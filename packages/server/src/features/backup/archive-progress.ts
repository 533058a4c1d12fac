/** Tracks the objects of a timeline, from listings and from this member's uploads. */
import type { ArchivePoint, CheckpointInfo, Heartbeat, SegmentInfo, Timeline } from "./archive/index.ts";

/** Tracks the end of a timeline, and the newest point that has an unbroken chain of segments from a checkpoint. */
export class ArchiveProgress {
  readonly timeline: Timeline;
  /** The complete checkpoints, oldest first. */
  checkpoints: readonly CheckpointInfo[] = [];
  /** The segment with the highest last index. */
  tail: SegmentInfo | undefined;
  restorable: ArchivePoint | undefined;
  /** The names of the segments that lead from the newest checkpoint to `restorable`. */
  chain: string[] = [];
  /** The segments that end at the newest checkpoint or later, as of the last full listing. */
  listed: readonly SegmentInfo[] = [];
  /** The heartbeat that caused the last full listing. */
  #listedFor: Heartbeat | undefined;
  /** False until the timeline has been listed once. */
  isKnown = false;

  constructor(timeline: Timeline) {
    this.timeline = timeline;
  }

  /** The index after which the next segment starts; undefined if the timeline is empty. */
  get archivedIndex(): number | undefined {
    return (this.tail ?? this.checkpoints[0])?.index;
  }

  /** Whether the end of the timeline cannot be restored until there is a new checkpoint. */
  get isBroken(): boolean {
    return this.restorable === undefined || this.restorable.index < (this.tail?.index ?? 0);
  }

  /** A message that explains why the end of the timeline cannot be restored; undefined if it can be. */
  get problem(): string | undefined {
    if (this.restorable === undefined) return "the timeline has no complete snapshot yet";
    return this.isBroken
      ? `the changes after revision ${this.restorable.revision} cannot be restored until a new snapshot is uploaded`
      : undefined;
  }

  /** The index and time of the oldest and the newest checkpoint, in the text form that a heartbeat carries. */
  get checkpointsSummary(): string {
    return [this.checkpoints[0], this.checkpoints.at(-1)].map((one) => one && `${one.index}@${one.timeMs}`).join(" ");
  }

  /**
   * Returns whether a new heartbeat makes a full listing necessary: its checkpoints differ from the listed ones, or
   * `isBroken` is true.
   */
  isBehind(heartbeat: Heartbeat | undefined): boolean {
    if (heartbeat === undefined || heartbeat === this.#listedFor) return false;
    return heartbeat.checkpoints !== this.checkpointsSummary || this.isBroken;
  }

  /** Lists the segments that were added after `tail`. Falls back to `readAll` if `tail` no longer exists. */
  async readNewSegments(): Promise<void> {
    const { tail } = this;
    if (tail === undefined) return await this.readAll();
    let hasTail = false;
    for await (const segment of this.timeline.segments(tail.index)) {
      hasTail ||= segment.name === tail.name;
      this.add(segment);
    }
    if (!hasTail) await this.readAll();
  }

  /** Lists the checkpoints again, and calls `readAll` if the newest checkpoint has changed. */
  async readCheckpoints(): Promise<void> {
    const checkpoints = await this.timeline.checkpoints();
    if (checkpoints.at(-1)?.name === this.checkpoints.at(-1)?.name) this.checkpoints = checkpoints;
    else await this.readAll();
  }

  /**
   * Lists all checkpoints, and the segments after the newest checkpoint. If the listing fails, this object is left
   * unchanged.
   */
  async readAll(cause?: Heartbeat): Promise<void> {
    const found = new ArchiveProgress(this.timeline);
    found.checkpoints = await this.timeline.checkpoints();
    found.restorable = found.checkpoints.at(-1);

    const listed: SegmentInfo[] = [];
    // A checkpoint can be ahead of the segments, so search from each checkpoint in turn, newest first, until a segment
    // is found.
    for (const index of [...found.checkpoints.map((checkpoint) => checkpoint.index).reverse(), 0]) {
      for await (const segment of this.timeline.segments(index)) {
        listed.push(segment);
        found.add(segment);
      }
      if (found.tail !== undefined) break;
    }

    found.listed = listed.filter(({ index }) => index >= (found.checkpoints.at(-1)?.index ?? 0));
    Object.assign(this, found, { isKnown: true });
    this.#listedFor = cause ?? this.#listedFor;
  }

  /** Records a segment that was listed or uploaded. */
  add(segment: SegmentInfo): void {
    const { tail, restorable } = this;
    if (tail === undefined || segment.index > tail.index) this.tail = segment;
    if (restorable === undefined || segment.index <= restorable.index) return;
    if (segment.firstIndex > restorable.index + 1) return;
    this.restorable = segment;
    this.chain.push(segment.name);
  }
}

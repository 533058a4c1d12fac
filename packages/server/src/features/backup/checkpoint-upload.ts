/**
 * Uploads the store as a checkpoint while the member keeps running. The open view keeps the store from reusing its
 * pages, so a slow destination would make it grow. The upload is aborted before that growth endangers the disk or the
 * quota.
 */

import { type EndableView, encodeContent, endable, type Member } from "../../member/index.ts";
import type { Timer } from "../../ports/index.ts";
import { readAppliedIndex, readRevision } from "../../state/mvcc/index.ts";
import {
  type ApplySettings,
  checkpointName,
  type Timeline,
  type TimelineParent,
  writeCheckpoint,
} from "./archive/index.ts";
import type { ArchiveProgress } from "./archive-progress.ts";
import type { SegmentWriter } from "./segment-writer.ts";

const growthCheckMs = 200;
/**
 * The number of bytes by which the store may grow during an upload, if the disk and the quota allow it. A larger store
 * may double in size.
 */
const growthBytesMin = 256 * 1024 * 1024;

/** One checkpoint upload, of the store as it is when `open` resolves. */
export class CheckpointUpload {
  /** The name of the checkpoint's manifest. */
  readonly name: string;
  readonly #index: number;
  readonly #member: Member;
  readonly #timeline: Timeline;
  readonly #view: EndableView;
  #timer: Timer | undefined;

  /** Commits the store and opens a view of it. Call `run` afterwards. */
  static async open(member: Member, progress: ArchiveProgress): Promise<CheckpointUpload> {
    const freeBytes = await member.ports.disk.freeBytes(member.options.dataDir);
    await member.local.commitScheduler.commit();
    return new CheckpointUpload(member, { progress, freeBytes });
  }

  private constructor(member: Member, { progress, freeBytes }: { progress: ArchiveProgress; freeBytes: number }) {
    const { timeline } = progress;
    const { backend } = member.state;
    const { clock } = member.ports;
    this.#member = member;
    this.#timeline = timeline;
    this.#view = endable(backend.view(), () => this.#timer?.cancel());
    const index = readAppliedIndex(this.#view);
    this.#index = index;

    const newest = progress.checkpoints.at(-1);
    // A checkpoint that replaces a damaged one must sort after it, even if the clock went back.
    const timeMs = Math.max(Math.floor(clock.wallMs()), newest?.index === index ? newest.timeMs + 1 : 0);
    const point = { index, revision: readRevision(this.#view), timeMs };
    this.name = checkpointName(timeline.path, point);
    const growthBytesMax = Math.min(freeBytes / 2, Math.max(growthBytesMin, backend.sizeBytes));
    this.#watchGrowth({ unusedBytes: backend.sizeBytes - backend.sizeInUseBytes, growthBytesMax });
  }

  /** Uploads the checkpoint, and closes the store view as soon as it is read. */
  async run(parent: TimelineParent | undefined, writer: SegmentWriter): Promise<void> {
    const settings = applySettingsOf(this.#member);
    try {
      const details = { parent, settings, fingerprint: await writer.fingerprintAt(this.#index) };
      await writeCheckpoint(this.#timeline.store, { ...details, name: this.name, content: encodeContent(this.#view) });
    } finally {
      this.#view.close();
    }
  }

  /** Closes the store view now. Unless the view has been read completely, `run` rejects with `reason`. */
  abort(reason: Error): void {
    this.#view.end(reason);
  }

  #watchGrowth(start: { readonly unusedBytes: number; readonly growthBytesMax: number }): void {
    const { backend } = this.#member.state;
    const quota = this.#member.local.backendQuota;
    const { clock } = this.#member.ports;
    this.#timer = clock.setTimer(growthCheckMs, () => {
      const growthBytes = backend.sizeBytes - backend.sizeInUseBytes - start.unusedBytes;
      const quotaBytes = quota.quotaBytes ?? Number.POSITIVE_INFINITY;
      const nearsQuota = growthBytes > quotaBytes / 100 && !quota.admits(quotaBytes / 10);
      if (growthBytes <= start.growthBytesMax && !nearsQuota) return this.#watchGrowth(start);

      this.abort(
        new Error(
          `the destination is too slow: the store grew by ${growthBytes} bytes during the upload of a snapshot`,
        ),
      );
    });
  }
}

/** Returns the settings that a checkpoint records, because they change the result of applying an entry. */
export function applySettingsOf({ options: { heartbeatMs, electionMs, maxLearners } }: Member): ApplySettings {
  return { heartbeatMs, electionMs, maxLearners };
}

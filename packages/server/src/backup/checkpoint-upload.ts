/**
 * Uploads the store as a checkpoint while the member keeps running. The open view keeps the store from reusing its pages, so a slow
 * destination would make it grow. The upload is aborted before that growth endangers the disk or the quota.
 */

import type { Quota } from "../member/index.ts";
import { encodeContent } from "../member/index.ts";
import { encodeRevisionKey, readAppliedIndex, readCompactRevision } from "../mvcc/index.ts";
import { type Backend, type BackendView, buckets, type Clock, type Timer } from "../ports/index.ts";
import {
  type ApplySettings,
  checkpointName,
  type Timeline,
  type TimelineParent,
  writeCheckpoint,
} from "./archive/index.ts";
import type { ArchiveProgress } from "./archive-progress.ts";

/** The store to upload, and the limits on its growth. */
export interface CheckpointParts {
  readonly backend: Backend;
  readonly quota: Quota;
  readonly clock: Clock;
  readonly settings: ApplySettings;
  /** Makes the staged writes visible to a view. */
  commit(): Promise<void>;
  /** Returns the free space of the data directory's file system. */
  freeBytes(): Promise<number>;
}

const growthCheckMs = 200;
/** How much a small store may grow during an upload. A larger store may double. */
const growthBytesMin = 256 * 1024 * 1024;

/** One checkpoint upload, of the store as it is when `open` resolves. */
export class CheckpointUpload {
  /** The name of the checkpoint's manifest. */
  readonly name: string;
  readonly #parts: CheckpointParts;
  readonly #timeline: Timeline;
  readonly #view: BackendView;
  #isViewOpen = true;
  #abortReason: Error | undefined;
  #timer: Timer | undefined;

  /** Commits the store and opens a view of it. Call `run` afterwards. */
  static async open(parts: CheckpointParts, progress: ArchiveProgress): Promise<CheckpointUpload> {
    const freeBytes = await parts.freeBytes();
    await parts.commit();
    return new CheckpointUpload(parts, { progress, freeBytes });
  }

  private constructor(
    parts: CheckpointParts,
    { progress, freeBytes }: { progress: ArchiveProgress; freeBytes: number },
  ) {
    const { timeline } = progress;
    const { backend, clock } = parts;
    this.#parts = parts;
    this.#timeline = timeline;
    this.#view = backend.view();
    const index = readAppliedIndex(this.#view);
    const newest = progress.checkpoints.at(-1);
    // A checkpoint that replaces a damaged one must sort after it, whatever the clock says.
    const timeMs = Math.max(Math.floor(clock.wallMs()), newest?.index === index ? newest.timeMs + 1 : 0);
    const point = { index, revision: revisionOf(this.#view), timeMs };
    this.name = checkpointName(timeline.path, point);
    const growthBytesMax = Math.min(freeBytes / 2, Math.max(growthBytesMin, backend.sizeBytes));
    this.#watchGrowth({ unusedBytes: backend.sizeBytes - backend.sizeInUseBytes, growthBytesMax });
  }

  /** Uploads the checkpoint, and closes the store view as soon as it is read. */
  async run(parent: TimelineParent | undefined): Promise<void> {
    const { settings } = this.#parts;
    try {
      await writeCheckpoint(this.#timeline.store, { name: this.name, content: this.#content(), parent, settings });
    } finally {
      this.#closeView();
    }
  }

  /** Closes the store view now. Unless it has been read completely, `run` rejects with `reason`. */
  abort(reason: Error): void {
    if (this.#isViewOpen) this.#abortReason = reason;
    this.#closeView();
  }

  async *#content(): AsyncGenerator<Uint8Array> {
    const open = () => {
      if (this.#abortReason !== undefined) throw this.#abortReason;
      return this.#view;
    };
    yield* encodeContent({
      get: (bucket, key) => open().get(bucket, key),
      slice: (bucket, range) => open().slice(bucket, range),
      scan: (bucket, range, visit) => open().scan(bucket, range, visit),
      close: () => this.#closeView(),
    });
  }

  #closeView(): void {
    if (!this.#isViewOpen) return;
    this.#isViewOpen = false;
    this.#timer?.cancel();
    this.#view.close();
  }

  #watchGrowth(start: { readonly unusedBytes: number; readonly growthBytesMax: number }): void {
    const { backend, quota, clock } = this.#parts;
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

/** Returns the revision of the store in a view. A view cannot be read backwards, so the last record is found by bisection. */
function revisionOf(view: BackendView): number {
  let [low, high] = [1, Number.MAX_SAFE_INTEGER];
  while (low < high) {
    const main = low + Math.ceil((high - low) / 2);
    const start = encodeRevisionKey({ main, sub: 0, tombstone: false });
    if (view.slice(buckets.key, { start, limit: 1 }).length > 0) low = main;
    else high = main - 1;
  }
  return Math.max(low, readCompactRevision(view));
}

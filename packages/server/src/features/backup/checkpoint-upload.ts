/**
 * Uploads the store as a checkpoint while the member keeps running. The open view keeps the store from reusing its
 * pages, so a slow destination would make it grow. The upload is aborted before that growth endangers the disk or the
 * quota.
 */

import { encodeContent, endable, type Member } from "../../member/index.ts";
import { readAppliedIndex, readRevision } from "../../state/mvcc/index.ts";
import { type ApplySettings, checkpointName, writeCheckpoint } from "./archive/index.ts";
import type { Target } from "./target.ts";

const growthCheckMs = 200;
/**
 * The number of bytes by which the store may grow during an upload, if the disk and the quota allow it. A larger store
 * may double in size.
 */
const growthBytesMin = 256 * 1024 * 1024;

/** One checkpoint upload, with an open view of the store. */
export interface CheckpointUpload {
  /** The name of the checkpoint's manifest. */
  readonly name: string;
  /** Uploads the checkpoint, and closes the view as soon as it is read. */
  run(): Promise<void>;
  /** Closes the view now. Unless it has been read completely, `run` rejects with `reason`. */
  abort(reason: Error): void;
}

/** Commits the store and opens a view of it. Call `run` or `abort` afterwards. */
export async function openCheckpoint(member: Member, { record, progress, writer }: Target): Promise<CheckpointUpload> {
  const { backend } = member.state;
  const { clock, disk } = member.ports;
  const { commitScheduler, backendQuota: quota } = member.local;
  const freeBytes = await disk.freeBytes(member.options.dataDir);
  await commitScheduler.commit();

  const view = endable(backend.view(), () => timer.cancel());
  const index = readAppliedIndex(view);
  const newest = progress.checkpoints.at(-1);
  // A checkpoint that replaces a damaged one must sort after it, even if the clock went back.
  const timeMs = Math.max(Math.floor(clock.wallMs()), newest?.index === index ? newest.timeMs + 1 : 0);
  const name = checkpointName(progress.timeline.path, { index, revision: readRevision(view), timeMs });

  const unusedBytes = backend.sizeBytes - backend.sizeInUseBytes;
  const growthBytesMax = Math.min(freeBytes / 2, Math.max(growthBytesMin, backend.sizeBytes));
  const checkGrowth = () => {
    const growthBytes = backend.sizeBytes - backend.sizeInUseBytes - unusedBytes;
    const quotaBytes = quota.quotaBytes ?? Number.POSITIVE_INFINITY;
    const nearsQuota = growthBytes > quotaBytes / 100 && !quota.admits(quotaBytes / 10);
    const growth = `the store grew by ${growthBytes} bytes during the upload of a snapshot`;
    if (growthBytes > growthBytesMax || nearsQuota) view.end(new Error(`the destination is too slow: ${growth}`));
    else timer = clock.setTimer(growthCheckMs, checkGrowth);
  };
  let timer = clock.setTimer(growthCheckMs, checkGrowth);

  async function run() {
    try {
      const fingerprint = await writer.fingerprintAt(index);
      const details = { parent: record.parent, settings: applySettingsOf(member), fingerprint };
      await writeCheckpoint(progress.timeline.store, { ...details, name, content: encodeContent(view) });
    } finally {
      view.close();
    }
  }
  return { name, run, abort: (reason) => view.end(reason) };
}

/** Returns the settings that a checkpoint records, because they change the result of applying an entry. */
export function applySettingsOf({ options: { heartbeatMs, electionMs, maxLearners } }: Member): ApplySettings {
  return { heartbeatMs, electionMs, maxLearners };
}

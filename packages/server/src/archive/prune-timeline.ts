/**
 * Retention. A timeline keeps the newest complete checkpoint from before the retention window and everything after it, so every point
 * in the window stays restorable, and at least one chain always remains. Manifests are deleted before their parts.
 */
import type { ObjectStore } from "../ports/index.ts";
import { isArchiveDamage } from "./archive-error.ts";
import { checkParts } from "./checkpoint.ts";
import { listObjects } from "./list-objects.ts";
import { type CheckpointInfo, parseCheckpointName, partsFolder } from "./object-names.ts";
import type { Timeline } from "./timeline.ts";

/** An upload without a manifest that began this long ago has failed. */
const uploadMsMax = 24 * 3_600_000;

/** The retention window, and the uploads that are known to have failed. */
export interface Pruning {
  readonly nowMs: number;
  readonly retentionMs: number;
  readonly failedCheckpoints: readonly string[];
}

/** Deletes what the retention window does not need, and the parts of failed uploads. Returns the number of deleted objects. */
export async function pruneTimeline(
  timeline: Timeline,
  { nowMs, retentionMs, failedCheckpoints }: Pruning,
): Promise<number> {
  const { store, path } = timeline;
  // Listed first: an upload that completes between the two listings must not look abandoned.
  const uploads = await store.folders(`${path}/parts/`);
  const checkpoints = await timeline.checkpoints();
  const base = await newestComplete(
    timeline,
    checkpoints.filter(({ timeMs }) => timeMs <= nowMs - retentionMs),
  );
  const expired = base === undefined ? [] : checkpoints.slice(0, checkpoints.indexOf(base));
  const kept = checkpoints.slice(expired.length);
  let count = expired.length;
  for (const { name } of expired) await store.delete(name);
  for (const upload of uploads.map((folder) => parseCheckpointName(`${path}/checkpoints/${folder}.checkpoint`))) {
    if (upload === undefined || kept.some(({ name }) => name === upload.name)) continue;
    // Any other upload may be in progress on another member, which would then write a manifest for deleted parts.
    const isExpired = expired.some(({ name }) => name === upload.name);
    if (isExpired || upload.timeMs < nowMs - uploadMsMax || failedCheckpoints.includes(upload.name)) {
      count += await deleteFolder(store, partsFolder(upload.name));
    }
  }
  if (base === undefined) return count;
  for await (const { name, index } of timeline.segments()) {
    if (index >= base.index) break;
    await store.delete(name);
    count++;
  }
  return count;
}

async function newestComplete(
  timeline: Timeline,
  checkpoints: readonly CheckpointInfo[],
): Promise<CheckpointInfo | undefined> {
  for (const checkpoint of checkpoints.toReversed()) {
    try {
      await checkParts(timeline.store, { ...checkpoint, ...(await timeline.manifest(checkpoint)) });
      return checkpoint;
    } catch (error) {
      if (!isArchiveDamage(error)) throw error;
    }
  }
  return undefined;
}

async function deleteFolder(store: ObjectStore, folder: string): Promise<number> {
  let count = 0;
  for await (const { name } of listObjects(store, { folder })) {
    await store.delete(name);
    count++;
  }
  return count;
}

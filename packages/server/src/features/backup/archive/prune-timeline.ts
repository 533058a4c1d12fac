/**
 * Retention. A timeline keeps the newest usable checkpoint from before the retention window and everything after it, so
 * every point in the window stays restorable, and at least one chain always remains. Manifests are deleted before their
 * parts.
 */

import { ignoreDamage } from "./archive-error.ts";
import { assessPoint } from "./assess-point.ts";
import { checkParts } from "./checkpoint.ts";
import { deleteObjects } from "./list-objects.ts";
import { type CheckpointInfo, parseCheckpointName, partsFolder } from "./object-names.ts";
import { ancestryOf, type Line, openQuestions, sourcesOf, standingOf } from "./production.ts";
import type { Timeline } from "./timeline.ts";

/** The age at which a checkpoint upload that still has no manifest is considered failed. */
const uploadMsMax = 24 * 3_600_000;
/**
 * The number of segments with which a checkpoint is compared before older ones are deleted. The uploader's own is among
 * them.
 */
const comparedMax = 1_000;

/** The retention window, and the uploads that are known to have failed. */
export interface Pruning {
  /** The current wall-clock time, which may be wrong. */
  readonly nowMs: number;
  readonly retentionMs: number;
  readonly snapshotIntervalMs: number;
  /** Returns for how long the caller has known of a checkpoint, by a monotonic clock. */
  knownForMs(checkpoint: CheckpointInfo): number;
  readonly failedCheckpoints: readonly string[];
}

/**
 * Deletes what the retention window does not need, and the parts of failed uploads. Returns the number of deleted
 * objects.
 */
export async function pruneTimeline(timeline: Timeline, pruning: Pruning): Promise<number> {
  const { nowMs, failedCheckpoints } = pruning;
  const { store, path } = timeline;
  // List the uploads before the checkpoints: an upload that completes between the two listings must not look abandoned.
  const uploads = await store.folders(`${path}/parts/`);
  const checkpoints = await timeline.checkpoints();
  const base = await newestUsable(timeline, beforeWindow(checkpoints, pruning));
  const expired = base === undefined ? [] : checkpoints.slice(0, checkpoints.indexOf(base));
  const kept = checkpoints.slice(expired.length);
  let count = expired.length;
  for (const { name } of expired) await store.delete(name);

  for (const upload of uploads.map((folder) => parseCheckpointName(`${path}/checkpoints/${folder}.checkpoint`))) {
    if (upload === undefined || kept.some(({ name }) => name === upload.name)) continue;
    // Delete only the parts of expired, very old or failed uploads. Any other upload may be in progress on another
    // member, which would then write a manifest for deleted parts.
    const isExpired = expired.some(({ name }) => name === upload.name);
    if (isExpired || upload.timeMs < nowMs - uploadMsMax || failedCheckpoints.includes(upload.name)) {
      count += await deleteObjects(store, partsFolder(upload.name));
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

/**
 * Returns the checkpoints that are certainly older than the retention window. The wall clock may have been wrong when a
 * checkpoint got its timestamp, or be wrong now. So the time between two checkpoints counts for at most the snapshot
 * interval, and one interval is subtracted from the resulting age as a safety margin.
 */
function beforeWindow(checkpoints: readonly CheckpointInfo[], pruning: Pruning): CheckpointInfo[] {
  const { nowMs, retentionMs, snapshotIntervalMs, knownForMs } = pruning;
  let ageMs = -snapshotIntervalMs;
  let keptFrom = checkpoints.length;
  for (const [at, checkpoint] of [...checkpoints.entries()].reverse()) {
    const next = checkpoints[at + 1];
    ageMs +=
      next === undefined
        ? knownForMs(checkpoint)
        : Math.min(Math.max(0, next.timeMs - checkpoint.timeMs), snapshotIntervalMs);
    if (Math.max(knownForMs(checkpoint), Math.min(ageMs, nowMs - checkpoint.timeMs)) < retentionMs) keptFrom = at;
  }

  return checkpoints.slice(0, keptFrom);
}

/**
 * Returns the timelines that ended at least `ageMs` before both `nowMs` and the end of `production`, and may be
 * deleted. Those that show which data `production` has stay, and so do open questions and undecided promotions.
 */
export function obsoleteTimelines<One extends Line>(
  production: One,
  all: readonly One[],
  { nowMs, ageMs }: { readonly nowMs: number; readonly ageMs: number },
): One[] {
  const isUndecided = (one: Line) => one.reason === "promotion" && standingOf(one, all) === "side branch";
  const promoted = all.filter((one) => ancestryOf(one, all).some(isUndecided));
  const kept = [...sourcesOf(production, all), ...openQuestions(production, all), ...promoted];
  return all.filter((one) => !kept.includes(one) && one.ranMs <= Math.min(nowMs, production.ranMs) - ageMs);
}

/**
 * Deletes a whole timeline, and returns the number of objects deleted. Heartbeats are deleted last, so that the
 * timeline is still listed after an interruption.
 */
export async function deleteTimeline({ store, path }: Timeline): Promise<number> {
  let count = 0;
  for (const kind of ["checkpoints", "parts", "segments", "heartbeats"])
    count += await deleteObjects(store, `${path}/${kind}/`);
  return count;
}

/** Returns the newest checkpoint that is complete and agrees with the segments. */
async function newestUsable(
  timeline: Timeline,
  checkpoints: readonly CheckpointInfo[],
): Promise<CheckpointInfo | undefined> {
  for (const checkpoint of checkpoints.toReversed()) {
    try {
      await checkParts(timeline.store, checkpoint.name, (await timeline.manifest(checkpoint)).partCount);

      // Nothing is deleted for the oldest checkpoint, so it needs no comparison.
      if (checkpoint === checkpoints[0]) return checkpoint;

      const segments = await timeline.listSegments(checkpoint.index, comparedMax);
      if ((await assessPoint({ timeline, segments }, { base: checkpoint })) === undefined) return checkpoint;
    } catch (error) {
      ignoreDamage(error);
    }
  }
  return undefined;
}

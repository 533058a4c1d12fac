/** Restores one point of an archive into a store, and prepares that store for a new cluster. */
import { Request } from "@etcd-ts/proto";
import {
  ArchiveError,
  type ArchiveTarget,
  describePoint,
  isArchiveDamage,
  type RestorePlan,
} from "../../archive/index.ts";
import { buckets, ObjectStoreError } from "../../ports/index.ts";
import { indexMarkerPath, namespaces, v2Methods } from "../../v2/index.ts";
import { forgetRefused } from "../requests/refused-changes.ts";
import { Replay, type ReplayParts } from "./replay.ts";
import { recordBranch } from "./timeline-record.ts";

/** The store to restore into, and the callbacks for progress and warnings. */
export type RestoreParts = Omit<ReplayParts, "timeline">;

/**
 * Loads the newest intact checkpoint before the target and replays up to it; the caller closes the result. Never stops short of the
 * target silently: the `ArchiveError` names the object at fault and the newest point before it.
 */
export async function restorePoint(parts: RestoreParts, plan: RestorePlan, target: ArchiveTarget): Promise<Replay> {
  const { replay, damage } = await loadIntact({ ...parts, timeline: plan.timeline }, plan);
  try {
    const isReached = await replay.advance(target, plan.end.index);
    if (replay.point.revision < (target.toRevision ?? 0)) {
      throw damage ?? new ArchiveError(`timeline ${plan.timeline.path} does not reach revision ${target.toRevision}`);
    }
    // The segments may end before the newest checkpoint.
    if (!isReached && replay.point.index < plan.end.index) {
      const absent = `entries ${replay.point.index + 1} to ${plan.end.index}`;
      throw damage ?? new ArchiveError(`no object in ${plan.timeline.path}/segments/ holds ${absent}`);
    }
    if (damage !== undefined) parts.warn(`${damage.message}. An older snapshot was used instead`);
    await replay.commit();
    return replay;
  } catch (error) {
    replay.close();
    if (!isArchiveDamage(error)) throw error;
    const problems = [...new Set([damage ?? error, error])].map(({ message }) => message).join(", and ");
    const { point } = replay;
    throw new ArchiveError(
      `${problems}. The newest restorable point before that is ${describePoint(point)}: pass --to-revision ${point.revision}`,
    );
  }
}

async function loadIntact(
  parts: ReplayParts,
  { checkpoints }: RestorePlan,
): Promise<{ replay: Replay; damage: Error | undefined }> {
  let damage: Error | undefined;
  for (const checkpoint of checkpoints) {
    try {
      return { replay: await Replay.load(parts, checkpoint), damage };
    } catch (error) {
      if (!isArchiveDamage(error)) throw error;
      damage ??= error;
    }
  }
  const isKey = damage instanceof ObjectStoreError && damage.failure === "wrongKey";
  throw new ArchiveError(
    `${damage!.message}. No point ${isKey ? "can be restored this way" : "up to the target can be restored"}`,
  );
}

/**
 * Stages the removal of the archived cluster's members and log position from a restored state, and a record that makes the new
 * cluster start a timeline of its own.
 */
export function detachFromCluster({ state: { backend, v2 }, point }: Replay, timeline: string): void {
  for (const bucket of [buckets.members, buckets.membersRemoved]) {
    for (const { key } of backend.slice(bucket, { start: new Uint8Array(0), limit: Number.POSITIVE_INFINITY }))
      backend.delete(bucket, key);
  }
  forgetRefused(backend);
  // The directory of the members stays: its presence says that the tree records them.
  const members = v2.peek(`${namespaces.members}/members`)?.nodes?.map(({ key }) => key) ?? [];
  for (const path of [...members, `${namespaces.members}/removed_members`, indexMarkerPath]) {
    if (v2.peek(path) !== undefined)
      v2.apply(Request.create({ method: v2Methods.delete, path, dir: true, recursive: true }));
  }
  v2.apply(recordBranch({ timeline, index: point.index, revision: point.revision }));
  v2.stage();
}

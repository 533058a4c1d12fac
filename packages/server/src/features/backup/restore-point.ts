/** Restores one point of an archive into a store, and prepares that store for a new cluster. */

import { Request } from "@etcd-ts/proto";
import { assert, required } from "../../lib/assert.ts";
import { prefixRange } from "../../lib/prefix.ts";
import { forgetRefused } from "../../member/index.ts";
import { buckets } from "../../ports/index.ts";
import { indexMarkerPath, namespaces, v2Methods } from "../../state/v2/index.ts";
import {
  ArchiveDivergenceError,
  ArchiveError,
  type ArchivePoint,
  type ArchiveTarget,
  asDamage,
  assessPoint,
  type CheckpointInfo,
  currentTimelines,
  type Doubt,
  describePoint,
  endsOf,
  failureOf,
  isArchiveDamage,
  isPruned,
  loadFirstUsable,
  locateTarget,
  type RestorePlan,
  rejectDoubt,
  warningsAbout,
  whyUndecided,
} from "./archive/index.ts";
import { backupFoldersPath } from "./mount-guard.ts";
import { Replay, type ReplayParts } from "./replay.ts";
import { recordBranch } from "./timeline-record.ts";

/** The store to restore into, and the callbacks for progress and warnings. */
export type RestoreParts = Omit<ReplayParts, "timeline">;

/** Maximum number of attempts for a restore whose starting checkpoint keeps being deleted by retention. */
const attemptsMax = 10;

/**
 * Loads the newest usable checkpoint before the target, and replays the entries up to the target. The caller closes the
 * result. If the target cannot be reached, it either warns, or throws an `ArchiveError` that names the faulty object
 * and the newest restorable point before that object. It also throws if the result may have the changes of the other
 * side of a split.
 */
export async function restorePoint(parts: RestoreParts, first: RestorePlan, target: ArchiveTarget): Promise<Replay> {
  const { timeline } = first;
  let plan = first;
  for (let attempt = 1; ; attempt++) {
    try {
      return await follow({ ...parts, timeline }, plan, target);
    } catch (error) {
      if (!isArchiveDamage(error)) throw error;
      if (!(await isPruned(timeline, firstCheckpointOf(plan)))) {
        // The default may be the wrong timeline, and so have another key.
        const choice = !first.isNamed && whyUndecided(plan.all, plan.chosen.place);
        throw choice ? new ArchiveError(`${error.message}. Also, ${choice}`) : error;
      }
      if (attempt === attemptsMax) {
        throw new ArchiveError("retention deletes snapshots faster than they are restored: raise --backup-retention");
      }

      // Naming the timeline hides that it is an ancestor, so keep what the first plan knew about that.
      const next = await locateTarget(timeline.store, { ...target, timeline: timeline.path });
      const { parting, isNamed } = first;
      plan = { ...next, parting, isNamed, warnings: [...new Set([...first.warnings, ...next.warnings])] };
    }
  }
}

/** A replay that has failed or is ambiguous. */
interface Failure {
  readonly checkpoint: CheckpointInfo;
  readonly point: ArchivePoint;
  /** The reason why a newer checkpoint could not be loaded. */
  readonly damage: Error | undefined;
  /** The damage that stopped the replay, if any. */
  readonly error: Error | undefined;
  /** The earliest doubt after the checkpoint. It can lie beyond `point` only if `error` is set. */
  readonly doubt: Doubt | undefined;
}

async function follow(parts: ReplayParts, plan: RestorePlan, target: ArchiveTarget): Promise<Replay> {
  const warnings = [...plan.warnings];
  const warn = (message: string) => void warnings.push(message);
  const { replay, checkpoint, damage } = await loadIntact({ ...parts, warn }, plan);
  try {
    warnings.push(...(await warningsAbout(plan, checkpoint)));

    const outcome = await advance(replay, plan, target).catch(asDamage);
    const error = outcome instanceof Error ? outcome : undefined;
    const { point } = replay;
    checkBeforeParting(plan, point);

    // Assess the point after the replay, so that the listing includes every segment that was replayed. The checkpoint
    // has passed, and retention may have deleted its manifest since.
    const base = { owner: `object ${checkpoint.name}`, index: checkpoint.index };
    const throughIndex = error === undefined ? point.index : Number.POSITIVE_INFINITY;
    const doubt = await assessPoint(plan.chosen, { base, throughIndex });
    if (error !== undefined || doubt !== undefined)
      throw await refusal(plan, { checkpoint, point, damage, error, doubt });

    if (point.revision > (target.toRevision ?? Number.POSITIVE_INFINITY))
      throw new ArchiveError(`revision ${target.toRevision} is not in this timeline, because a recovery skipped it`);

    if (typeof outcome === "string") warnings.push(outcome);
    if (damage !== undefined) parts.warn(`${damage.message}. An older snapshot was used instead`);
    for (const warning of warnings) parts.warn(warning);
    await replay.commit();
    return replay;
  } catch (error) {
    replay.close();
    // Another attempt replaces the store's content, so wait until all commits have finished.
    if (isArchiveDamage(error)) await replay.commit();
    throw error;
  }
}

/** Throws if a point lies in an ancestor, beyond the point at which the wanted cluster left it. */
function checkBeforeParting({ parting, syntax }: RestorePlan, point: ArchivePoint): void {
  if (parting === undefined || point.index <= parting.index) return;

  throw new ArchiveError(
    `the target is in timeline ${parting.timeline}, which may have another cluster's changes after ` +
      `revision ${parting.revision}. Pass ${syntax.revision(parting.revision)} for the branch point, ` +
      `or add --timeline ${parting.timeline} to accept those changes`,
  );
}

/** Returns the error for a replay that has failed or is ambiguous. It suggests only points that are not ambiguous. */
async function refusal(plan: RestorePlan, { checkpoint, point, damage, error, doubt }: Failure): Promise<ArchiveError> {
  const { syntax, chosen } = plan;
  const pointAt = (index: number) => ({ timeline: chosen.path, "to-index": String(index) });
  const flagsOf = (index: number) => `--timeline ${chosen.path} --to-index ${index}`;
  const listOf = (problem: string | undefined) =>
    [...new Set([damage?.message, problem])].filter(Boolean).join(", and ");

  const crossed = doubt !== undefined && doubt.safeIndex < point.index ? doubt : undefined;
  if (crossed === undefined && !(error instanceof ArchiveDivergenceError)) {
    // A revision can extend past the point, and so into a split.
    const restorablePoint = doubt === undefined ? { "to-revision": String(point.revision) } : pointAt(point.index);
    const flags = doubt === undefined ? syntax.revision(point.revision) : flagsOf(point.index) + syntax.indexNote;
    return new ArchiveError(
      `${listOf(error?.message)}. The newest restorable point before that is ${describePoint(point)}: pass ${flags}`,
      { restorablePoint },
    );
  }

  // Without two objects to compare, the histories may have parted anywhere after the checkpoint.
  const safeIndex = Math.max(crossed?.safeIndex ?? 0, checkpoint.index);
  // In a timeline that the wanted cluster has left, later snapshots are the other side's.
  const next = plan.parting === undefined ? await nextUnambiguous(plan, safeIndex) : undefined;
  const later =
    next === undefined
      ? "No later snapshot can be used yet"
      : `Points from the snapshot at ${describePoint(next)} on can be restored too: ` +
        `for that snapshot, pass ${flagsOf(next.index)}`;
  return new ArchiveError(
    `${listOf(crossed?.reason ?? error?.message)}. Both sides of a split cluster have uploaded, so the target may ` +
      `have the other side's changes. For the last point that is not in doubt, pass ${flagsOf(safeIndex)}. ` +
      `${later}${syntax.indexNote}`,
    { restorablePoint: pointAt(safeIndex) },
  );
}

/**
 * Returns the first checkpoint after `afterIndex` that the restore has not tried, and from which a replay can continue.
 */
async function nextUnambiguous(plan: RestorePlan, afterIndex: number): Promise<CheckpointInfo | undefined> {
  const { timeline, checkpoints: tried } = plan;
  const later = (await timeline.checkpoints()).filter(
    ({ index, name }) => index > afterIndex && !tried.some((other) => other.name === name),
  );

  const { loaded } = await loadFirstUsable(plan.chosen, later, async (base) => {
    await rejectDoubt(plan.chosen, { base, throughIndex: base.index + 1 });
    return base;
  });
  return loaded;
}

/** Replays up to the target. Returns a warning if the archive may lack some changes that precede the target. */
async function advance(replay: Replay, plan: RestorePlan, target: ArchiveTarget): Promise<string | undefined> {
  const { timeline, byTime, parting } = plan;
  const { end, completeAtMs } = plan.chosen;
  const { toRevision = 0, toIndex = 0, toTimeMs = 0 } = target;
  const limits = {
    ...target,
    throughIndex: byTime?.throughIndex,
    ...(byTime?.endsThere && { toIndex: byTime.throughIndex }),
    // After a fork, the other side's entries can continue the last common revision.
    ...(parting !== undefined && toRevision > 0 && { toIndex: parting.index }),
  };

  try {
    if (await replay.advance(limits, end.index)) return undefined;
    // The segments may end before the newest checkpoint.
    if (replay.point.index < end.index) {
      const absent = `entries ${replay.point.index + 1} to ${end.index}`;
      throw new ArchiveError(`no object in ${timeline.path}/segments/ holds ${absent}`);
    }
  } catch (error) {
    if (error instanceof ArchiveDivergenceError) throw error;

    const isAtRevision = replay.point.revision === toRevision && replay.state.store.currentRevision === toRevision;
    if (!isArchiveDamage(error) || !isAtRevision || (await isPruned(timeline, firstCheckpointOf(plan)))) throw error;
    return (
      `${error.message}. Later changes to users, leases and v2 keys at revision ${toRevision}, ` +
      "if any, are left out"
    );
  }

  const { point } = replay;
  if (point.revision < toRevision || point.index < toIndex) {
    const wanted = toIndex > 0 ? `index ${toIndex}` : `revision ${toRevision}`;
    throw new ArchiveError(`timeline ${timeline.path} does not reach ${wanted}`);
  }

  const knownUntilMs = Math.max(completeAtMs, point.timeMs);
  if (toTimeMs <= knownUntilMs) return undefined;

  const [wanted, known] = [toTimeMs, knownUntilMs].map((timeMs) => new Date(timeMs).toISOString());
  return (
    `timeline ${timeline.path} is known to be complete only up to ${known}. ` +
    `Changes between then and ${wanted}, if any, are not restored`
  );
}

async function loadIntact(parts: ReplayParts, plan: RestorePlan) {
  const load = async (checkpoint: CheckpointInfo) => ({ checkpoint, replay: await Replay.load(parts, checkpoint) });
  const { loaded, damage } = await loadFirstUsable(plan.chosen, plan.checkpoints, load);
  if (loaded !== undefined) return { ...loaded, damage };

  assert(damage !== undefined, "a plan has a checkpoint, which either loads or is damaged");
  const isKey = failureOf(damage) === "wrongKey";
  throw new ArchiveError(
    `${damage.message}. No point ${isKey ? "can be restored this way" : "up to the target can be restored"}`,
  );
}

/**
 * Stages the removal of the archived cluster's members, settings and log position from a restored state, and a record
 * that makes the new cluster start a timeline of its own. The restore gives up what the default has beyond its point,
 * and if it has named a timeline, what any other has.
 */
export function detachFromCluster({ state: { backend, v2, extensions }, point }: Replay, plan: RestorePlan): void {
  for (const bucket of [buckets.members, buckets.membersRemoved]) {
    for (const { key } of backend.slice(bucket, { start: new Uint8Array(0), limit: Number.POSITIVE_INFINITY }))
      backend.delete(bucket, key);
  }

  forgetRefused(backend);
  for (const { scope, survivesRestore, keyPrefix } of extensions.list) {
    if (scope === "data" || survivesRestore === true) continue;
    const range = { ...prefixRange(new TextEncoder().encode(keyPrefix)), limit: Number.POSITIVE_INFINITY };
    for (const { key } of backend.slice(buckets.meta, range)) backend.delete(buckets.meta, key);
  }

  // Delete the members but keep the `members` dir of the v2 tree, because its presence shows that the tree records
  // members.
  const members = v2.peek(`${namespaces.members}/members`)?.nodes?.map(({ key }) => key) ?? [];
  for (const path of [...members, `${namespaces.members}/removed_members`, indexMarkerPath, backupFoldersPath]) {
    if (v2.peek(path) !== undefined)
      v2.apply(Request.create({ method: v2Methods.delete, path, dir: true, recursive: true }));
  }

  const { chosen, all, isNamed } = plan;
  const givesUp = endsOf(isNamed ? all : currentTimelines(all));
  const dataMs = point.index >= chosen.end.index ? Math.max(point.timeMs, chosen.completeAtMs) : point.timeMs;
  const parent = { timeline: chosen.path, index: point.index, revision: point.revision };
  v2.apply(recordBranch(parent, { givesUp, restore: { dataMs } }));
  v2.stage();
}

function firstCheckpointOf(plan: RestorePlan): CheckpointInfo {
  return required(plan.checkpoints[0], "a restore plan has a checkpoint");
}

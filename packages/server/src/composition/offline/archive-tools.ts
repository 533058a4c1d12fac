/** Offline operations on a backup archive: list, verify, restore, and export as a snapshot file. */

import { type CopyWay, describeLeftOut } from "@etcd-ts/proto";
import { type ArchiveAccess, LmdbBackend, openSha256, withScratchDirectory } from "../../adapters/index.ts";
import {
  type ArchivedHistory,
  type ArchivePoint,
  type ArchiveTarget,
  chooseTimeline,
  clusterOf,
  historyOf,
  isPruned,
  listTimelines,
  locateTarget,
  type RestorableRange,
  type RestorePlan,
  restorableRanges,
  type TimelineOverview,
} from "../../features/backup/archive/index.ts";
import {
  detachFromCluster,
  type Replay,
  type ReplayProgress,
  restorePoint,
  type Verified,
  verifyTimeline,
} from "../../features/backup/index.ts";
import { extensions, heldKinds, snapshotPrefixes } from "../../features/index.ts";
import { highestRevisionIn } from "../../features/recovery/index.ts";
import { atOnce } from "../../lib/slices.ts";
import { restoreMember, snapshotFileContent } from "../../member/index.ts";
import type { Backend, ObjectStore } from "../../ports/index.ts";
import { databasePieces, writeDatabase } from "../../storage/bolt/index.ts";
import { type OfflinePorts, offlinePorts } from "./offline-ports.ts";
import { type RestoreSettings, withRaise } from "./raise-revision.ts";

/**
 * Maximum number of old revisions (about 8 MB of key index) that a restore keeps if `--bump-revision` will compact them
 * anyway.
 */
const restoredHistoryMax = 2 ** 17;

/** The location of a backup archive, the point in time to read from it, and callbacks for progress and warnings. */
export interface ArchiveSource extends ArchiveAccess, ArchiveTarget {
  /** Default: those of this machine. */
  readonly ports?: OfflinePorts;
  /** The folder in which scratch stores are created. Default: the system's temporary folder. */
  readonly scratchDir?: string | undefined;
  onProgress?(progress: ReplayProgress): void;
  warn?(message: string): void;
}

/** The point in an archive's history that was restored, and its timeline. */
export interface RestoredPoint extends ArchivePoint {
  readonly timeline: string;
  /**
   * Whether this point was the end of the archive. If so, the same target may resolve to a later point once the archive
   * has grown.
   */
  readonly isAtEnd: boolean;
}

/** A timeline in the listing of an archive. */
export interface ListedTimeline extends ArchivedHistory {
  /** Whether a restore uses this timeline when `--timeline` is not given. */
  readonly isDefault: boolean;
  readonly ranges: readonly RestorableRange[];
}

/** Lists the timelines of an archive, oldest first, or only `source.timeline`. No encryption key is needed. */
export function listArchive(source: ArchiveSource): Promise<ListedTimeline[]> {
  return withArchive(source, async (store) => {
    const all = await listTimelines(store);
    const listed: ListedTimeline[] = [];
    for (const one of source.timeline === undefined ? all : [chooseTimeline(all, source.timeline)]) {
      const newest = one.checkpoints.at(-1);
      // If an encryption key is given, read one manifest, so that a wrong key is reported as an error.
      if (source.keyFile !== undefined && newest !== undefined && one === all.at(-1))
        await one.timeline.manifest(newest);

      const history = historyOf(one, all);
      listed.push({ ...history, isDefault: history.standing === "default", ranges: await rangesOf(one) });
    }

    return listed;
  });
}

/**
 * Returns a timeline's restorable ranges, without those that retention has pruned since the checkpoints were listed.
 */
async function rangesOf(overview: TimelineOverview): Promise<RestorableRange[]> {
  const ranges = await restorableRanges(overview);
  for (const [at, { endsInGap, checkpoint }] of [...ranges.entries()].reverse())
    if (endsInGap && (await isPruned(overview.timeline, checkpoint))) return ranges.slice(at + 1);
  return ranges;
}

/** Restores a whole timeline into scratch stores and compares hashes. Rejects with all faults that it finds. */
export function verifyArchive(source: ArchiveSource): Promise<Verified> {
  return withArchive(source, async (store) => {
    const all = await listTimelines(store);
    return await verifyTimeline(
      { ...partsOf(source), withStore: (use) => withScratchStore(source, use) },
      all,
      source.timeline,
    );
  });
}

/** Creates the data directory for a member of a new cluster from a point of an archive. */
export function restoreArchive(source: ArchiveSource, options: RestoreSettings): Promise<RestoredPoint> {
  return withArchive(source, async (store) => {
    const plan = await locateTarget(store, source);
    const parts = partsOf(source);
    const { revisionBump, recovery, raise } = options;
    const historyMax = revisionBump > 0 ? restoredHistoryMax : undefined;
    let point!: ArchivePoint;
    await restoreMember(parts.ports, withRaise(parts.ports, options, highestRevisionIn(plan.all)), async (backend) => {
      const replay = await restorePoint({ ...parts, backend, historyMax }, plan, source);
      replay.close();
      warnOfLeftOut(source, "backup", replay.state);
      recovery?.noteSource?.(replay.state.membership.members, clusterOf(plan.chosen));
      detachFromCluster(replay, plan);
      await replay.commit();
      point = replay.point;
      return point.revision;
    });

    const isExplicit = recovery === undefined && raise === undefined;
    if (isExplicit && revisionBump > 0 && point.revision + revisionBump <= plan.highestRevision) {
      parts.warn(
        `the archive reaches revision ${plan.highestRevision}, ` +
          "so the restored cluster reuses revisions that clients may have seen. " +
          "To avoid that, restore again without --bump-revision",
      );
    }

    return restoredPoint(point, plan);
  });
}

/** Restores a point into a scratch store, and removes that store when `use` has finished. */
export function withArchivePoint<Result>(
  source: ArchiveSource,
  use: (state: Replay["state"], point: RestoredPoint) => Promise<Result>,
): Promise<Result> {
  return withArchive(source, async (store) => {
    const plan = await locateTarget(store, source);
    return await withScratchStore(source, async (backend) => {
      const replay = await restorePoint({ ...partsOf(source), backend }, plan, source);
      return await use(replay.state, restoredPoint(replay.point, plan)).finally(() => replay.close());
    });
  });
}

/** Passes a point of an archive to `write` as an ordinary etcd snapshot file: a bbolt database and its SHA-256. */
export function exportArchive(
  source: ArchiveSource,
  write: (bytes: Uint8Array) => Promise<void>,
): Promise<RestoredPoint> {
  return withArchivePoint(source, async (state, point) => {
    warnOfLeftOut(source, "snapshot", state);

    const { backend, membership } = state;
    const view = backend.view();
    try {
      const { clusterVersion } = membership;
      const content = atOnce(snapshotFileContent({ view, clusterVersion, extensionPrefixes: snapshotPrefixes }));
      const layout = atOnce(writeDatabase(content));

      const digest = openSha256();
      for (const piece of databasePieces(content, layout)) {
        digest.update(piece);
        await write(piece);
      }

      await write(digest.finish());
      return point;
    } finally {
      view.close();
    }
  });
}

function warnOfLeftOut(source: ArchiveSource, way: CopyWay, state: Replay["state"]): void {
  const names = describeLeftOut(way, heldKinds(state));
  if (names !== "") source.warn?.(`the restored data leaves out: ${names}`);
}

function restoredPoint(point: ArchivePoint, { timeline, chosen }: RestorePlan): RestoredPoint {
  return { ...point, timeline: timeline.path, isAtEnd: point.index >= chosen.end.index };
}

/** Opens an archive, and closes it when `use` has finished. */
export async function withArchive<Result>(
  { ports = offlinePorts(), ...access }: ArchiveSource,
  use: (store: ObjectStore) => Promise<Result>,
): Promise<Result> {
  const store = await ports.openArchive(access.url, access);
  return await use(store).finally(() => store.close());
}

function withScratchStore<Result>(
  { scratchDir }: ArchiveSource,
  use: (backend: Backend) => Promise<Result>,
): Promise<Result> {
  return withScratchDirectory(scratchDir, async (path) => {
    const backend = LmdbBackend.open(`${path}/store`);
    return await use(backend).finally(() => backend.close());
  });
}

function partsOf({ ports = offlinePorts(), onProgress = () => {}, warn = () => {} }: ArchiveSource) {
  return { ports: { ...ports, extensions }, onProgress, warn };
}

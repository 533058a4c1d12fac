/** Offline changes to a backup archive: choosing its default timeline, and deleting old timelines. */
import { type ArchiveAccess, NodeClock } from "../../adapters/index.ts";
import {
  ArchiveError,
  chooseTimeline,
  deleteTimeline,
  listTimelines,
  obsoleteTimelines,
  setDefaultTimeline,
  standingOf,
} from "../../features/backup/archive/index.ts";
import { withArchive } from "./archive-tools.ts";

/** A timeline that is, or would be, deleted. */
export interface PrunedTimeline {
  readonly timeline: string;
  readonly completeAtMs: number;
}

/** Makes a timeline the default for restores and replicas, and returns its path. */
export function setArchiveDefault(source: ArchiveAccess & { readonly timeline?: string | undefined }): Promise<string> {
  return withArchive(source, async (store) => {
    const all = await listTimelines(store);
    const chosen = chooseTimeline(all, source.timeline);
    const { path } = chosen.timeline;
    await setDefaultTimeline(chosen, all);
    const after = await listTimelines(store);
    if (standingOf(chooseTimeline(after, path), after) === "default") return path;
    throw new ArchiveError("a running cluster wrote to the archive at the same moment: run the command again");
  });
}

/** Reports to `onPruned` the superseded timelines and side branches that ended over `ageMs` ago, and deletes them unless `isDryRun`. */
export function pruneArchive(
  source: ArchiveAccess,
  {
    ageMs,
    isDryRun,
    onPruned,
  }: { readonly ageMs: number; readonly isDryRun: boolean; onPruned(one: PrunedTimeline): void },
): Promise<void> {
  return withArchive(source, async (store) => {
    const all = await listTimelines(store);
    if (chooseTimeline(all, undefined).checkpoints.length === 0)
      throw new ArchiveError("the default timeline has no complete snapshot yet");
    for (const { timeline, completeAtMs } of obsoleteTimelines(all, { nowMs: new NodeClock().wallMs(), ageMs })) {
      if (!isDryRun) await deleteTimeline(timeline);
      onPruned({ timeline: timeline.path, completeAtMs });
    }
  });
}

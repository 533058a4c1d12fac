/** Offline changes to a backup archive: choosing its default timeline, and deleting old timelines. */
import {
  ArchiveError,
  chooseTimeline,
  deleteTimeline,
  describeQuestion,
  listTimelines,
  makeDefault,
  obsoleteTimelines,
  openQuestions,
  recordFor,
  setDefaultCommand,
  writeRecord,
} from "../../features/backup/archive/index.ts";
import { type ArchiveSource, withArchive } from "./archive-tools.ts";
import { offlinePorts } from "./offline-ports.ts";

/** A timeline that is, or would be, deleted. */
export interface PrunedTimeline {
  readonly timeline: string;
  readonly completeAtMs: number;
}

/**
 * Makes a timeline the default for restores and replicas, and returns its path. Warns of each other history that
 * reaches further.
 */
export function setArchiveDefault(source: ArchiveSource): Promise<string> {
  return withArchive(source, async (store) => {
    const chosenPath = await makeDefault(store, source.timeline);
    const all = await listTimelines(store);
    const chosen = chooseTimeline(all, chosenPath);

    // A branch of the chosen timeline usually has a bumped revision, which says nothing about its data.
    const unrelated = all.filter(({ parent }) => parent?.timeline !== chosenPath);
    for (const { path, end } of unrelated.filter((one) => one.end.revision > chosen.end.revision)) {
      source.warn?.(
        `timeline ${path} reaches revision ${end.revision}, and the default only ${chosen.end.revision}. ` +
          '"etcdutl snapshot prune" will delete it; until then, set-default can choose it again',
      );
    }
    return chosenPath;
  });
}

/**
 * Reports to `onPruned` the superseded timelines and side branches that ended over `ageMs` ago, and deletes them unless
 * `isDryRun`. It keeps the open questions, and warns of them.
 */
export function pruneArchive(
  source: ArchiveSource,
  {
    ageMs,
    isDryRun,
    onPruned,
  }: { readonly ageMs: number; readonly isDryRun: boolean; onPruned(one: PrunedTimeline): void },
): Promise<void> {
  return withArchive(source, async (store) => {
    const all = await listTimelines(store);
    const chosen = chooseTimeline(all, undefined);
    if (chosen.checkpoints.length === 0) throw new ArchiveError("the default timeline has no complete snapshot yet");

    for (const one of openQuestions(chosen, all)) {
      source.warn?.(
        `${describeQuestion(one)}. It is kept until you choose: if it is production's, run ` +
          `"${setDefaultCommand(one)}". To give it up, run "${setDefaultCommand(chosen)}"`,
      );
    }

    const nowMs = (source.ports ?? offlinePorts()).clock.wallMs();
    const obsolete = obsoleteTimelines(chosen, all, { nowMs, ageMs });

    // Without a record, the default depends on the timelines that are to be deleted.
    if (!isDryRun && obsolete.length > 0 && chosen.record?.number === 0)
      await writeRecord(store, recordFor(chosen, all, { origin: "renewal" }), all);

    for (const { timeline, completeAtMs } of obsolete) {
      if (!isDryRun) await deleteTimeline(timeline);
      onPruned({ timeline: timeline.path, completeAtMs });
    }
  });
}

/**
 * Reads a timeline's entries for a replay. A release before 1.4 uploaded the addition of a learner without the limit
 * that it was judged by, but a later entry can prove that the cluster accepted it.
 */
import { type Entry, EntryType } from "@etcd-ts/raft";
import {
  decodeCommittedChange,
  learnerWithoutLimit,
  publisherOf,
  withLearnerVerdict,
} from "../../state/apply/index.ts";
import { type EntryRun, ignoreDamage, type ReadPosition, type Timeline } from "./archive/index.ts";

/** Like `Timeline.entriesAfter`, but marks the addition of a learner as accepted if the timeline proves that. */
export async function* provenEntriesAfter(timeline: Timeline, position: ReadPosition): AsyncGenerator<EntryRun> {
  for await (const run of timeline.entriesAfter(position)) {
    const entries: Entry[] = [];
    for (const entry of run.entries) {
      const learner = learnerWithoutLimit(entry);
      const isProven = learner !== undefined && (await isUsedAfter(timeline, entry.index, learner.id));
      entries.push(isProven ? withLearnerVerdict(entry, () => true) : entry);
    }
    yield { ...run, entries };
  }
}

/** Returns whether a member starts, or is updated, promoted or removed, before any further attempt to add it. */
async function isUsedAfter(timeline: Timeline, index: number, id: bigint): Promise<boolean> {
  try {
    for await (const { entries } of timeline.entriesAfter({ index })) {
      for (const entry of entries) {
        if (entry.type === EntryType.normal) {
          if (publisherOf(entry.data) === id) return true;
          continue;
        }

        // A quorum recovery, whose entries have no request ID, also removed the members whose addition was refused.
        const { id: requestId, change, raft } = decodeCommittedChange(entry);
        if (raft.changes[0]?.nodeId === id) return requestId !== 0n && change?.type !== "add";
      }
    }
  } catch (error) {
    // The replay reports the damage if it gets that far.
    ignoreDamage(error);
  }
  return false;
}

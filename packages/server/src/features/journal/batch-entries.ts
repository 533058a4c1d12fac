/** Derives from verified batches what a member applies and stores: log entries, messages and anchors. */
import { type Entry, EntryType, noBytes } from "@etcd-ts/raft";
import { recordKinds } from "./batch.ts";
import { isChange } from "./lost-entries.ts";
import type { Anchors } from "./position-record.ts";
import type { VerifiedBatch } from "./tail.ts";

/** Returns one entry per record, and passes each message to `onMessage`. */
export function entriesOf(
  batches: readonly VerifiedBatch[],
  onMessage: (index: number, data: Uint8Array) => void,
): Entry[] {
  const entries: Entry[] = [];
  for (const { index: lastIndex, term, records } of batches) {
    let index = lastIndex - records.length;
    for (const { kind, term: dutyTerm, data } of records) {
      const isApplied = kind === recordKinds.entry || (kind === recordKinds.duty && dutyTerm === term);
      entries.push({ index: ++index, term, type: EntryType.normal, data: isApplied ? data : noBytes });
      if (kind === recordKinds.message) onMessage(index, data);
    }
  }
  return entries;
}

/**
 * Returns the anchors after these batches. Without changes, the anchors follow at a distance: far enough for a lagging
 * standby to have them, but within the `keptEntries` that trimming leaves.
 */
export function anchorsAfter(batches: readonly VerifiedBatch[], before: Anchors, keptEntries: number): Anchors {
  let anchors = before;
  for (const batch of batches) {
    const [, newer] = anchors;
    if (batch.records.some(isChange)) anchors = [batch, batch];
    else if (batch.index - newer.index >= keptEntries / 2) anchors = [newer, batch];
  }
  return anchors;
}

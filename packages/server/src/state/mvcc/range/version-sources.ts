/**
 * Generators that produce the versions of a range, one for each sort order. Each works until the slice's budget is
 * spent, and then yields the versions that are ready, if any. Its return value is the last batch. The memory that each
 * needs:
 *
 *   ascending    none: the index has the keys in this order
 *   descending   16 bytes a key
 *   sorted       some 60 bytes a key, and up to 128 of a value it is sorted by
 */
import { KeyValue } from "@etcd-ts/proto";
import type { Revision } from "../key-index/key-index.ts";
import type { Records } from "../records/records.ts";
import type { KeyScan } from "./key-scan.ts";
import type { RangePlan } from "./range-plan.ts";
import { type Candidate, candidateComparison, type RecordOrder } from "./record-order.ts";
import type { SliceWork } from "./slice-work.ts";
import { sortInSlices } from "./sort-in-slices.ts";
import { VersionList } from "./version-list.ts";

/** A list of key versions (their revisions), in the sort order of the range request. */
export interface Versions {
  readonly length: number;
  at(place: number): Revision | undefined;
}

/** A generator that yields batches of versions as it finds them, and returns the last batch. */
export type VersionSource = Generator<Versions | undefined, Versions, void>;

/** Yields the versions of a range in ascending key order, one batch per slice. */
export function* ascendingVersions(scan: KeyScan, work: SliceWork): VersionSource {
  for (;;) {
    const found = scan.take(work.keysMax);
    if (scan.done) return found;
    yield found;
  }
}

/** Scans a range in slices, and then returns all its versions in descending key order. */
export function* descendingVersions(scan: KeyScan, work: SliceWork): VersionSource {
  const found = new VersionList();
  for (scan.take(work.keysMax, found); !scan.done; scan.take(work.keysMax, found)) yield;
  return found.reversed();
}

/**
 * Scans and sorts a range in slices, and then returns all versions that pass its filter, ordered by a field of their
 * records.
 */
export function* sortedVersions(
  scan: KeyScan,
  work: SliceWork,
  { records, order, keep }: { records: Records; order: RecordOrder } & Pick<RangePlan, "keep">,
): VersionSource {
  const candidates: Candidate[] = [];
  for (;;) {
    const found = scan.take(work.keysMax);
    for (let at = 0; at < found.length; at++) {
      while (work.isSpent) yield;
      const revision = found.at(at);
      const record = records.peek(revision);
      work.spend(record.length);
      const kv = KeyValue.decode(record);
      if (keep === undefined || keep(kv)) candidates.push({ ...revision, weight: order.weigh(kv) });
    }
    if (scan.done) break;
    yield;
  }
  const compare = candidateComparison(order, (revision) => records.peek(revision));
  return yield* sortInSlices(candidates, compare, work);
}

/**
 * Generators that produce the versions of a range, one for each sort order. Each works until the slice's budget is
 * spent, and then yields the versions that are ready, if any. Its return value is the last batch. The memory that each
 * needs:
 *
 *   ascending    none: the index has the keys in this order
 *   descending   16 bytes a key
 *   sorted       some 60 bytes a key, and up to 128 of a value it is sorted by, for at most about twice the limit
 */
import { KeyValue } from "@etcd-ts/proto";
import type { Revision } from "../key-index/key-index.ts";
import type { Records } from "../records/records.ts";
import type { KeyScan } from "./key-scan.ts";
import type { RangePlan } from "./range-plan.ts";
import { type Candidate, candidateComparison, type RecordOrder, type SortFields } from "./record-order.ts";
import type { SliceWork } from "./slice-work.ts";
import { sortInSlices } from "./sort-in-slices.ts";
import { VersionList } from "./version-list.ts";

/** Number of candidates that a sort collects beyond twice its limit, so that a small limit causes few sorts. */
const spareCandidates = 64;
/** Maximum number of keys whose state a sort holds at once, even if its slices have no limit. */
const scannedKeysMax = 8192;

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
    const found = scan.take(work.keysMax, new VersionList());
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
 * Scans and sorts a range in slices, and then returns the versions that pass its filter, ordered by a field of their
 * records. It returns at least the first `limit + 1` of them, the last of which shows that there are more.
 *
 * A lock's waiters each ask for the first or last of all its keys. So a record is read only if the index lacks the
 * field, and versions that cannot be within the limit are dropped early.
 */
export function* sortedVersions(
  scan: KeyScan,
  work: SliceWork,
  { records, order, keep, limit }: { records: Records; order: RecordOrder } & Pick<RangePlan, "keep" | "limit">,
): VersionSource {
  const compare = candidateComparison(order, (revision) => records.peek(revision));
  let candidates: Candidate[] = [];
  let last: Candidate | undefined;

  for (;;) {
    const found: (Revision & { readonly kv: SortFields | undefined })[] = [];
    scan.take(Math.min(work.keysMax, scannedKeysMax), {
      push(main, sub, leaf, slot) {
        // The index has these fields only for a key's newest version.
        const newest = order.isByValue ? undefined : leaf.state(slot);
        found.push({ main, sub, kv: newest?.modRevision === main ? newest : undefined });
      },
    });

    for (const version of found) {
      let { kv } = version;
      if (kv === undefined) {
        while (work.isSpent) yield;
        const record = records.peek(version);
        work.spend(record.length);
        kv = KeyValue.decode(record);
      }
      if (keep !== undefined && !keep(kv)) continue;

      // A tie with `last` is dropped too, because ties are in key order.
      const candidate = { main: version.main, sub: version.sub, weight: order.weigh(kv) };
      if (last !== undefined && compare(candidate, last) >= 0) continue;
      if (candidates.push(candidate) < 2 * limit + spareCandidates) continue;

      candidates = yield* sortInSlices(candidates, compare, work);
      candidates.length = limit + 1;
      last = candidates[limit];
    }
    if (scan.done) return yield* sortInSlices(candidates, compare, work);
    yield;
  }
}

/**
 * The v2 data of a snapshot file. It is at the end of bucket "meta", where Go etcd and releases up to 1.3 ignore it:
 *
 *   "~v2/" key of bucket "v2"   → that record
 *   "~v2:summary"               → `V2Summary` and the file's applied index, as JSON
 *
 * Go etcd keeps these records in its database, and so in its own snapshots, without updating them. They are therefore
 * valid only in a file that has not been modified.
 */

import type { BoltFile } from "@etcd-ts/bbolt";
import { decodeDocument } from "@etcd-ts/proto";
import { joined } from "../../lib/bytes.ts";
import { hasPrefix } from "../../lib/prefix.ts";
import { type BackendView, buckets, type PairSlice, type VisitEntry } from "../../ports/index.ts";

/** The v2 data that the source of a snapshot had. */
export interface V2Summary {
  readonly hasKeys: boolean;
  readonly hasAuth: boolean;
  /** `withheld` if the client was not authorized to read the data, and `outdated` if Go etcd has modified the file. */
  readonly state: "included" | "withheld" | "outdated";
}

/** The v2 data to write to a snapshot file. */
export interface V2Section {
  readonly summary: V2Summary;
  /** Visits the records in key order, and yields regularly. It is called only if the data is `included`. */
  records(visit: VisitEntry): Generator<undefined, void>;
}

const encoder = new TextEncoder();
const recordPrefix = encoder.encode("~v2/");
const summaryKey = encoder.encode("~v2:summary");
const appliedIndexKey = encoder.encode("consistent_index");

/** Passes the section's entries of bucket "meta" to `put`, in key order. */
export function* writeV2Section(
  { summary, records }: V2Section,
  { view, put }: { readonly view: Pick<BackendView, "get">; readonly put: VisitEntry },
): Generator<undefined, void> {
  if (summary.state === "included") yield* records((key, value) => put(joined([recordPrefix, key]), value));

  const appliedIndex = indexOf(view.get(buckets.meta, appliedIndexKey));
  put(summaryKey, encoder.encode(JSON.stringify({ ...summary, appliedIndex })));
}

/** Returns the summary of a file's v2 data; undefined if its source had none, or does not save any. */
export async function readV2Summary(file: BoltFile): Promise<V2Summary | undefined> {
  const meta = await file.bucket(buckets.meta);
  const record = await meta?.get(summaryKey);
  if (record === undefined) return undefined;

  const stored = JSON.parse(decodeDocument(record)) as V2Summary & { readonly appliedIndex: number };
  const { appliedIndex, ...summary } = stored;
  // Neither check is enough alone: a restored cluster reuses indexes, and `etcdutl defrag` writes a new file.
  const isCurrent = !file.isModified && appliedIndex === indexOf(await meta?.get(appliedIndexKey));
  return isCurrent ? summary : { ...summary, state: "outdated" };
}

/** Yields the section's records as the content of bucket "v2", one page at a time. */
export async function* v2SlicesIn(file: BoltFile): AsyncGenerator<PairSlice> {
  for await (const page of (await file.bucket(buckets.meta))?.slices() ?? []) {
    const entries = page
      .filter(({ key }) => hasPrefix(key, recordPrefix))
      .map(({ key, value }) => ({ key: key.subarray(recordPrefix.length), value }));
    if (entries.length > 0) yield { bucket: buckets.v2, entries };
  }
}

function indexOf(bigEndian: Uint8Array | undefined): number {
  return bigEndian?.reduce((index, byte) => index * 256 + byte, 0) ?? 0;
}

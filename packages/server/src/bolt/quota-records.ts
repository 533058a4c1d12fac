/**
 * The records of quotas and rate limits: those in bucket "meta" whose keys begin with `quota/`. Snapshots carry them in the same
 * place, where Go etcd ignores them.
 */
import type { BoltFile } from "@etcd-ts/bbolt";
import { hasPrefix, prefixRange } from "../lib/prefix.ts";
import { type BackendEntry, type BackendView, buckets } from "../ports/index.ts";

/** The beginning of every such key. */
export const quotaKeyPrefix: Uint8Array = new TextEncoder().encode("quota/");

/** Returns copies of all records, in key order. */
export function readQuotaRecords(view: Pick<BackendView, "scan">): BackendEntry[] {
  const records: BackendEntry[] = [];
  const { start: first, end } = prefixRange(quotaKeyPrefix);
  for (let start: Uint8Array | undefined = first; start !== undefined; ) {
    start = view.scan(buckets.meta, { start, end, limit: 1000 }, (key, value) => {
      records.push({ key: new Uint8Array(key), value: new Uint8Array(value) });
    });
  }
  return records;
}

/** Returns the records of a database file. */
export async function quotaRecordsIn(file: BoltFile): Promise<BackendEntry[]> {
  const records: BackendEntry[] = [];
  for await (const entries of (await file.bucket(buckets.meta))?.slices() ?? []) {
    for (const { key, value } of entries)
      if (hasPrefix(key, quotaKeyPrefix)) records.push({ key: new Uint8Array(key), value: new Uint8Array(value) });
  }
  return records;
}

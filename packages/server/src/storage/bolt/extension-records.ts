/**
 * Reads the records of extensions from bucket "meta", by key prefix. Snapshot files keep these records in the same
 * bucket, where Go etcd ignores them.
 */
import type { BoltFile } from "@etcd-ts/bbolt";
import { hasPrefix, prefixRange } from "../../lib/prefix.ts";
import { type BackendEntry, type BackendView, buckets } from "../../ports/index.ts";

const encoder = new TextEncoder();

/**
 * Returns copies of the records in bucket "meta" whose keys begin with one of `prefixes`. The records of each prefix
 * are in key order.
 */
export function readExtensionRecords(view: Pick<BackendView, "scan">, prefixes: readonly string[]): BackendEntry[] {
  const records: BackendEntry[] = [];
  for (const prefix of prefixes) {
    const { start: first, end } = prefixRange(encoder.encode(prefix));
    for (let start: Uint8Array | undefined = first; start !== undefined; ) {
      start = view.scan(buckets.meta, { start, end, limit: 1000 }, (key, value) => {
        records.push({ key: new Uint8Array(key), value: new Uint8Array(value) });
      });
    }
  }
  return records;
}

/** Returns the records in a bbolt file's bucket "meta" whose keys begin with one of `prefixes`, in key order. */
export async function extensionRecordsIn(file: BoltFile, prefixes: readonly string[]): Promise<BackendEntry[]> {
  const wanted = prefixes.map((prefix) => encoder.encode(prefix));
  const records: BackendEntry[] = [];
  for await (const entries of (await file.bucket(buckets.meta))?.slices() ?? []) {
    for (const { key, value } of entries)
      if (wanted.some((prefix) => hasPrefix(key, prefix)))
        records.push({ key: new Uint8Array(key), value: new Uint8Array(value) });
  }
  return records;
}

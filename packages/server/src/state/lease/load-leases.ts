/** Reads the lease bucket of a store, page by page. */
import { equalBytes, successor } from "../../lib/bytes.ts";
import { type Backend, type BackendEntry, buckets } from "../../ports/index.ts";
import { decodeLeaseRecord, type LeaseRecord, leaseKey } from "./lease-record.ts";

/** Thrown for a lease record that cannot be decoded, or that is stored under another lease's key. */
export class LeaseCorruptError extends Error {
  override readonly name = "LeaseCorruptError";
}

const pageEntries = 10_000;

/** Yields every lease of the store, in key order. */
export function* loadLeases(backend: Backend): Generator<LeaseRecord> {
  let start: Uint8Array = new Uint8Array(0);
  for (;;) {
    const page = backend.slice(buckets.lease, { start, limit: pageEntries });
    for (const entry of page) yield readRecord(entry);
    const last = page.at(-1);
    if (last === undefined || page.length < pageEntries) return;
    start = successor(last.key);
  }
}

function readRecord({ key, value }: BackendEntry): LeaseRecord {
  let record: LeaseRecord;
  try {
    record = decodeLeaseRecord(value);
  } catch (cause) {
    throw corrupt(key, { found: "an invalid leasepb.Lease", cause });
  }
  if (!equalBytes(leaseKey(record.id), key)) throw corrupt(key, { found: `the record of lease ${record.id}` });
  return record;
}

function corrupt(key: Uint8Array, { found, cause }: { found: string; cause?: unknown }): LeaseCorruptError {
  return new LeaseCorruptError(`bucket lease, key [${key.join(" ")}]: expected that lease's record, found ${found}`, {
    cause,
  });
}

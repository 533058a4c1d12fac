/**
 * Computes the result of the Hash RPC: a CRC32C over the whole backend as of one commit. It covers each bucket in name
 * order, first the bucket's name and then its keys and values. It skips the applied log position and the other keys in
 * `unhashed`. As in etcd, the hash depends on the compaction's progress, and includes leases, users and roles, members,
 * alarms and the v2 tree.
 */

import { equalBytes } from "../../../lib/bytes.ts";
import { endOfTurn } from "../../../lib/wait.ts";
import { type Backend, buckets, type Clock, type VisitEntry } from "../../../ports/index.ts";
import { importedSizeKey } from "../../../storage/bolt/index.ts";
import { placeInLog } from "../records/meta-bucket.ts";
import { GatheredCrc } from "./gathered-crc.ts";

const encoder = new TextEncoder();
/** The keys in bucket "meta" that the hash skips, because their values can differ between members with equal data. */
const unhashed = [...placeInLog, importedSizeKey];
/**
 * Maximum number of records, and of bytes, that are hashed before yielding. Hashing that much takes less than a
 * millisecond.
 */
const sliceEntries = 500;
const sliceBytes = 256 * 1024;

/** Commits the staged writes, and hashes that state of the store in slices. Later writes are not included. */
export async function hashStore({ backend, clock }: { backend: Backend; clock: Clock }): Promise<number> {
  await backend.commit();
  const view = backend.view();
  try {
    const hash = new GatheredCrc("");
    for (const bucket of Object.values(buckets).sort()) {
      hash.add(encoder.encode(bucket));
      const add: VisitEntry = (key, value) => {
        if (bucket === buckets.meta && unhashed.some((name) => equalBytes(name, key))) return;
        hash.add(key);
        hash.add(value);
      };
      for (let start: Uint8Array = new Uint8Array(0); ; await endOfTurn(clock)) {
        const next = view.scan(bucket, { start, limit: sliceEntries, bytesMax: sliceBytes }, add);
        if (next === undefined) break;
        start = next;
      }
    }
    return hash.finish();
  } finally {
    view.close();
  }
}

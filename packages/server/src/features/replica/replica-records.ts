/**
 * The records of a replica in bucket "meta", which snapshot files leave out:
 *
 *   replica/state                   the `ReplicaRecord`
 *   replica/part/<number>           a piece of the checkpoint that is being loaded
 *   replica/primary/<bucket>/<key>  the primary's members, cluster version and alarms
 */
import { joined } from "../../lib/bytes.ts";
import { type Backend, type BackendEntry, type Bucket, buckets } from "../../ports/index.ts";

const encoder = new TextEncoder();
const pageEntries = 1_000;

/**
 * The buckets that describe a cluster itself. A replica has its own, and stores a separate copy of the primary's, which
 * it needs to apply the primary's entries.
 */
export const clusterBuckets: readonly Bucket[] = [
  buckets.alarm,
  buckets.cluster,
  buckets.members,
  buckets.membersRemoved,
];

/** Returns the key of the `ReplicaRecord`. */
export function stateKey(): Uint8Array {
  return encoder.encode("replica/state");
}

/** Returns the key of a piece of the checkpoint; the keys sort by number. */
export function partKey(number: number): Uint8Array {
  return encoder.encode(`replica/part/${String(number).padStart(12, "0")}`);
}

/** Returns the key under which a record of one of the primary's `clusterBuckets` is stored. */
export function primaryKey(bucket: Bucket, key: Uint8Array): Uint8Array {
  return joined([encoder.encode(`replica/primary/${bucket}/`), key]);
}

/**
 * Returns a backend for `Membership` and `Alarms` that reads and writes the replica's copy of the primary's
 * `clusterBuckets`.
 */
export function primaryBuckets(backend: Backend): Pick<Backend, "get" | "put" | "delete" | "slice"> {
  return {
    get: (bucket, key) => backend.get(buckets.meta, primaryKey(bucket, key)),
    put: (bucket, key, value) => backend.put(buckets.meta, primaryKey(bucket, key), value),
    delete: (bucket, key) => backend.delete(buckets.meta, primaryKey(bucket, key)),
    slice(bucket, range) {
      const prefix = primaryKey(bucket, new Uint8Array(0));
      // `0` is the character after `/`, so the default end key sorts after all keys with the bucket's prefix.
      const end = range.end ? primaryKey(bucket, range.end) : encoder.encode(`replica/primary/${bucket}0`);
      const entries = backend.slice(buckets.meta, { ...range, start: primaryKey(bucket, range.start), end });
      return entries.map(({ key, value }): BackendEntry => ({ key: key.subarray(prefix.length), value }));
    },
  };
}

/** Stages the deletion of the primary's `clusterBuckets`. */
export function deletePrimaryBuckets(backend: Backend): void {
  const primary = primaryBuckets(backend);
  for (const bucket of clusterBuckets) {
    const readPage = () => primary.slice(bucket, { start: new Uint8Array(0), limit: pageEntries });
    for (let page = readPage(); page.length > 0; page = readPage())
      for (const { key } of page) primary.delete(bucket, key);
  }
}

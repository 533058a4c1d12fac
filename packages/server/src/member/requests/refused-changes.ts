/**
 * Records, in the "meta" bucket, the log indexes of membership changes that were rejected at apply time. A change's
 * validity depends on the membership at that index, which a store that is ahead of the replayed log no longer has.
 * Validating again during replay could pass a rejected change to the Raft core, and this member would then compute a
 * different quorum than its peers.
 *
 * Bound: only the newest `keptMax` are kept, which is more than a log contains in practice. Only an invalid change,
 * such as an update of an unknown member or one that raced with another change, is rejected at apply time.
 */
import { decodeDocument } from "@etcd-ts/proto";
import { type Backend, buckets } from "../../ports/index.ts";

const keptMax = 1_000;
const key = (): Uint8Array => new TextEncoder().encode("refusedChanges");

/** Returns whether the membership change at this log index was rejected. */
export function wasRefused(backend: Backend, index: number): boolean {
  return readRefused(backend).includes(index);
}

/** Stages a record that the membership change at this log index was rejected. */
export function writeRefused(backend: Backend, index: number): void {
  const indexes = [...readRefused(backend), index].slice(-keptMax);
  backend.put(buckets.meta, key(), new TextEncoder().encode(JSON.stringify(indexes)));
}

/** Stages the deletion of all records of rejected changes, for a store that continues with a different Raft log. */
export function forgetRefused(backend: Backend): void {
  backend.delete(buckets.meta, key());
}

function readRefused(backend: Backend): number[] {
  const stored = backend.get(buckets.meta, key());
  return stored === undefined ? [] : (JSON.parse(decodeDocument(stored)) as number[]);
}

/**
 * Computes HashKV, with which members compare their stores: a CRC32C over the name of bucket "key" and every record up
 * to a revision. The result equals etcd's for the same changes and compacted revision, regardless of the background
 * compaction's progress. Of the records up to the compacted revision, it includes only those visible at the hashed
 * revision, and never tombstones. If no key is visible at the hashed revision, it follows etcd and hashes what the
 * compaction leaves: the records visible at the compacted revision.
 */
import { KeyValue } from "@etcd-ts/proto";
import { endOfTurn } from "../../../lib/wait.ts";
import { type Backend, buckets, type Clock, isCutSlice, type VisitEntry } from "../../../ports/index.ts";
import { type Failure, failure } from "../failure.ts";
import type { KeyIndex } from "../key-index/key-index.ts";
import type { StoreMetrics } from "../metrics.ts";
import { decodeRevisionKey, encodeRevisionKey, type RevisionKey } from "../records/revision-key.ts";
import { GatheredCrc } from "./gathered-crc.ts";
import type { Pins } from "./pins.ts";

/** The parts of a store that its hash depends on. */
export interface HashParts {
  readonly backend: Backend;
  readonly clock: Clock;
  readonly index: KeyIndex;
  readonly pins: Pins;
  readonly metrics: StoreMetrics;
  /** The store's `sliceKeys`, which no slice exceeds. */
  readonly sliceKeys: number;
}

/** The result of HashKV: the hash, and the revisions that it was computed for. */
export interface HashKv {
  readonly hash: number;
  readonly hashRevision: number;
  /** The store's revision when the hash was begun. */
  readonly currentRevision: number;
  /** The revision of the last compaction; -1 before the first, as in etcd. */
  readonly compactRevision: number;
}

const sliceEntries = 500;
const sliceBytes = 256 * 1024;
const scannedKeysMax = 5_000;

/**
 * The inputs of a hash: the revision to hash up to, the store's current revision, and the revision of the last
 * compaction.
 */
export interface HashedRevisions {
  readonly revision: number;
  readonly current: number;
  readonly compacted: number;
}

/** Hashes the records up to a revision (0 for the current one), and yields to requests between slices. */
export async function hashKv(parts: HashParts, revisions: HashedRevisions): Promise<HashKv | Failure> {
  const { clock, metrics } = parts;
  const { revision, current, compacted } = revisions;
  if (revision > 0 && revision < compacted) return failure("compacted");
  if (revision > current) return failure("futureRevision");
  const startMs = clock.nowMs();
  const slices = hashInSlices(parts, { ...revisions, revision: revision > 0 ? revision : current });
  for (;;) {
    const { done, value } = slices.next();
    if (done === true) {
      metrics.hashRevSeconds.observe((clock.nowMs() - startMs) / 1000);
      return value;
    }
    await endOfTurn(clock);
  }
}

/**
 * Hashes the records up to a revision, yields after every slice, and returns the hash. Compactions wait until it has
 * finished.
 */
export function* hashInSlices(
  { backend, index, pins, sliceKeys }: HashParts,
  { revision, current, compacted }: HashedRevisions,
): Generator<void, HashKv> {
  // Block every later compaction, even one below the hashed revision, because it would remove records from the hash.
  const unpin = pins.pin(compacted);
  const view = backend.view();
  try {
    const seenAt = (yield* findVisibleKey(index, revision)) ? revision : compacted;
    const slice = {
      end: encodeRevisionKey({ main: revision + 1, sub: 0, tombstone: false }),
      limit: Math.min(sliceEntries, sliceKeys),
      bytesMax: sliceBytes,
    };
    const hash = new GatheredCrc(buckets.key);
    let last: RevisionKey = { main: 0, sub: 0, tombstone: false };
    const add: VisitEntry = (key, value) => {
      last = decodeRevisionKey(key);
      const { main, sub, tombstone } = last;
      // A running compaction may or may not have deleted records up to the compacted revision yet, so skip every record
      // that it could drop.
      const visible = main > compacted || tombstone ? undefined : index.get(KeyValue.decode(value).key, seenAt);
      if (main <= compacted && (visible?.main !== main || visible.sub !== sub)) return;
      hash.add(key);
      hash.add(value);
    };
    // First scan the committed records, without copying them. New records are only ever appended, so the second loop
    // picks up the newer ones where this scan ends.
    for (let start: Uint8Array = new Uint8Array(0); ; yield) {
      const next = view.scan(buckets.key, { start, ...slice }, add);
      if (next === undefined) break;
      start = next;
    }
    for (; ; yield) {
      const start = encodeRevisionKey({ main: last.main, sub: last.sub + 1, tombstone: false });
      const entries = backend.slice(buckets.key, { start, ...slice });
      for (const { key, value } of entries) add(key, value);
      if (!isCutSlice(entries, { start, ...slice })) break;
    }
    const compactRevision = compacted === 0 ? -1 : compacted;
    return { hash: hash.finish(), hashRevision: revision, currentRevision: current, compactRevision };
  } finally {
    view.close();
    unpin();
  }
}

/** Returns whether any key exists at a revision. Scans past deleted keys in slices. */
function* findVisibleKey(index: KeyIndex, revision: number): Generator<void, boolean> {
  for (let start: Uint8Array = new Uint8Array(0); ; yield) {
    let isFound = false;
    const next = index.scan({ start }, { revision, keysMax: scannedKeysMax }, () => {
      isFound = true;
      return false;
    });
    if (isFound || next === undefined) return isFound;
    start = next;
  }
}

/**
 * Creates a data directory from the keys of one revision. The store looks as if it had been compacted at that revision.
 */
import { KeyValue } from "@etcd-ts/proto";
import { LmdbBackend, NodeClock, NodeDisk } from "../../adapters/index.ts";
import { restoreMember } from "../../member/index.ts";
import { type Backend, buckets, silentLogger, unreadMetrics } from "../../ports/index.ts";
import { encodeLeaseRecord, leaseKey, leaseTtlMax } from "../../state/lease/index.ts";
import { bumpedRevisionMax, encodeRevisionKey, writeScheduledCompaction } from "../../state/mvcc/index.ts";
import type { RestoredMember } from "./data-directory.ts";
import { type RestoreSettings, withRaise } from "./raise-revision.ts";

const commitBytes = 16 * 1024 * 1024;

/**
 * All keys of a cluster at one revision, without duplicates. For a key with a lease, `ttl` is the lease's granted TTL
 * in seconds.
 */
export interface RevisionContent {
  readonly revision: number;
  readonly records: AsyncIterable<KeyValue & { readonly ttl?: number | undefined }>;
}

/** Creates the data directory for a member of a new cluster. The same content gives every member the same store. */
export async function restoreKeys(content: RevisionContent, options: RestoreSettings): Promise<RestoredMember> {
  if (content.revision > bumpedRevisionMax) {
    throw new Error(`revision ${content.revision} is above the limit of ${bumpedRevisionMax}`);
  }

  const ports = { clock: new NodeClock(), disk: new NodeDisk(), log: silentLogger, metrics: unreadMetrics };
  const openBackend = (path: string) => LmdbBackend.open(path);
  return restoreMember({ ...ports, openBackend }, withRaise(ports, options), (backend) => fillStore(backend, content));
}

async function fillStore(backend: Backend, { revision, records }: RevisionContent): Promise<number> {
  // The keys of one transaction share a main revision, and need distinct sub revisions.
  const keyCounts = new Map<number, number>();
  let stagedBytes = 0;

  for await (const record of records) {
    const { modRevision: main, lease: id, ttl = 0 } = record;
    const sub = keyCounts.get(main) ?? 0;
    keyCounts.set(main, sub + 1);

    const stored = KeyValue.encode(KeyValue.create(record));
    backend.put(buckets.key, encodeRevisionKey({ main, sub, tombstone: false }), stored);
    if (id !== 0n) {
      backend.put(
        buckets.lease,
        leaseKey(id),
        encodeLeaseRecord({ id, ttl: Math.min(ttl, leaseTtlMax), remainingTtl: 0 }),
      );
    }

    stagedBytes += stored.length;
    if (stagedBytes < commitBytes) continue;
    await backend.commit();
    stagedBytes = 0;
  }

  writeScheduledCompaction(backend, revision);
  return revision;
}

/**
 * Replaces a replica's store with the checkpoint whose parts the log has delivered. The new store has the checkpoint's data, and this
 * cluster's own members, alarms and position in its log. The replacement is atomic, so after a crash the install is repeated.
 */
import { etcdError, replicapb } from "@etcd-ts/proto";
import { assert } from "../lib/assert.ts";
import { compareBytes, equalBytes } from "../lib/bytes.ts";
import type { InnerParts } from "../member/member-parts.ts";
import { decodeContent } from "../member/snapshot/store-content.ts";
import { reloadState } from "../member/start/member-state.ts";
import {
  type BackendEntry,
  type BackendView,
  type Bucket,
  buckets,
  type PairSlice,
  SlicedPairs,
} from "../ports/index.ts";
import { clusterBuckets, partKey, primaryKey, replicaPrefix, stateKey } from "./replica-records.ts";

/** The parts of the member that installing a checkpoint uses. */
export type InstallParts = Pick<InnerParts, "state" | "commitScheduler" | "lifetime" | "usage" | "ports">;

/** The records in bucket "meta" that belong to a cluster's own log. */
const ownMetaKeys = ["consistent_index", "term", "confState", "refusedChanges"].map((name) =>
  new TextEncoder().encode(name),
);
const partsPerTurn = 32;
const pageEntries = 1_000;

/** Installs the checkpoint and reloads the state. No entry may be applied until it resolves. Rejects if the member stops first. */
export async function installCheckpoint(parts: InstallParts): Promise<void> {
  const { state, commitScheduler, lifetime, usage, ports } = parts;
  const { record } = state.replica;
  assert(record?.loading !== undefined, "an install follows a load");
  const { loading: source, partCount, checkCount } = record;
  await commitScheduler.commit();
  const view = state.backend.view();
  async function* content(): AsyncGenerator<Uint8Array> {
    for (let number = 0; number < partCount; number++) {
      if (number % partsPerTurn === 0) await new Promise<void>((resolve) => ports.clock.setTimer(0, resolve));
      if (lifetime.isOver) throw etcdError("stopped");
      yield view.get(buckets.meta, partKey(number))!;
    }
  }
  const installed = replicapb.ReplicaRecord.create({ source, position: source.position, checkCount });
  try {
    await state.backend.replace(new SlicedPairs(merged(content(), { view, installed })), () => {
      if (lifetime.isOver) return;
      reloadState(state);
      usage.reload();
    });
  } finally {
    view.close();
  }
  if (lifetime.isOver) throw etcdError("stopped");
  ports.log.info("installed a checkpoint of the primary", {
    timeline: source.timeline,
    revision: source.position?.revision,
  });
}

async function* merged(
  checkpoint: AsyncIterable<Uint8Array>,
  { view, installed }: { readonly view: BackendView; readonly installed: replicapb.ReplicaRecord },
): AsyncGenerator<PairSlice> {
  const meta: BackendEntry[] = [{ key: stateKey(), value: replicapb.ReplicaRecord.encode(installed) }];
  for await (const slice of decodeContent(checkpoint).slices) {
    const { bucket, entries } = slice;
    if (bucket === buckets.meta) meta.push(...entries.filter(({ key }) => isSharedMeta(key)));
    else if (clusterBuckets.includes(bucket))
      meta.push(...entries.map(({ key, value }) => ({ key: primaryKey(bucket, key), value })));
    else yield slice;
  }
  for (const bucket of clusterBuckets) yield* slicesOf(view, bucket);
  for (const key of ownMetaKeys) {
    const value = view.get(buckets.meta, key);
    if (value !== undefined) meta.push({ key: key.slice(), value });
  }
  yield { bucket: buckets.meta, entries: meta.sort((a, b) => compareBytes(a.key, b.key)) };
}

/** Returns whether a record of the primary's bucket "meta" describes its data, as compactions and quotas do. */
function isSharedMeta(key: Uint8Array): boolean {
  const isReplicaKey = equalBytes(key.subarray(0, replicaPrefix.length), replicaPrefix);
  return !isReplicaKey && !ownMetaKeys.some((own) => equalBytes(own, key));
}

function* slicesOf(view: BackendView, bucket: Bucket): Generator<PairSlice> {
  for (let start = new Uint8Array(0); ; ) {
    const entries = view.slice(bucket, { start, limit: pageEntries });
    if (entries.length === 0) return;
    start = Uint8Array.of(...entries.at(-1)!.key, 0);
    yield { bucket, entries };
  }
}

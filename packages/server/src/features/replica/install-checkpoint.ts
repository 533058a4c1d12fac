/**
 * Replaces a replica's store with the checkpoint whose parts the log has delivered. The new store has the checkpoint's
 * data, and this cluster's own members, alarms, settings and position in its log. The replacement is atomic, so after a
 * crash the install is repeated.
 */

import { etcdError, replicapb } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import { compareBytes, equalBytes } from "../../lib/bytes.ts";
import { keyString } from "../../lib/key-string.ts";
import { decodeContent, type LocalState, reloadState } from "../../member/index.ts";
import {
  type BackendEntry,
  type BackendView,
  type Bucket,
  buckets,
  type PairSlice,
  SlicedPairs,
} from "../../ports/index.ts";
import type { Extension } from "../../state/apply/index.ts";
import { readExtensionRecords } from "../../storage/bolt/index.ts";
import { replicaExtension } from "./replica-machine.ts";
import { clusterBuckets, partKey, primaryKey, stateKey } from "./replica-records.ts";

/** The keys in bucket "meta" that describe a cluster's own log, and so are not copied from the primary. */
const ownMetaKeys = ["consistent_index", "term", "confState", "refusedChanges"].map((name) =>
  new TextEncoder().encode(name),
);
const partsPerTurn = 32;
const pageEntries = 1_000;

/**
 * Installs the checkpoint and reloads the state. No entry may be applied until it resolves. Rejects if the member stops
 * first.
 */
export async function installCheckpoint(local: LocalState): Promise<void> {
  const { state, commitScheduler, lifetime, backendQuota, ports } = local;
  const { record } = state.extensions.stateOf(replicaExtension);
  assert(record?.loading !== undefined, "an install follows a load");

  const { loading: source, partCount, checkCount } = record;
  await commitScheduler.commit();
  const view = state.backend.view();
  async function* content(): AsyncGenerator<Uint8Array> {
    for (let number = 0; number < partCount; number++) {
      if (number % partsPerTurn === 0) await new Promise<void>((resolve) => ports.clock.setTimer(0, resolve));
      if (lifetime.isOver) throw etcdError("stopped");
      const part = view.get(buckets.meta, partKey(number));
      assert(part !== undefined, "every counted part of a checkpoint is stored");
      yield part;
    }
  }

  const installed = replicapb.ReplicaRecord.create({ source, position: source.position, checkCount });
  const own = state.extensions.list.filter(({ scope }) => scope === "cluster");
  try {
    await state.backend.replace(new SlicedPairs(merged(content(), { view, installed, own })), () => {
      if (lifetime.isOver) return;
      reloadState(state);
      backendQuota.usage.reload();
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
  {
    view,
    installed,
    own,
  }: { readonly view: BackendView; readonly installed: replicapb.ReplicaRecord; readonly own: readonly Extension[] },
): AsyncGenerator<PairSlice> {
  const meta: BackendEntry[] = [{ key: stateKey(), value: replicapb.ReplicaRecord.encode(installed) }];
  const keptPrefixes = own.filter((one) => one !== replicaExtension).map(({ keyPrefix }) => keyPrefix);
  meta.push(...readExtensionRecords(view, keptPrefixes));

  for await (const slice of decodeContent(checkpoint).slices) {
    const { bucket, entries } = slice;
    if (bucket === buckets.meta) meta.push(...entries.filter(({ key }) => isSharedMeta(key, own)));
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

/**
 * Returns whether a record of the primary's "meta" bucket describes the data (as compaction and quota records do)
 * rather than the primary cluster itself.
 */
function isSharedMeta(key: Uint8Array, own: readonly Extension[]): boolean {
  const name = keyString(key);
  return !own.some(({ keyPrefix }) => name.startsWith(keyPrefix)) && !ownMetaKeys.some((one) => equalBytes(one, key));
}

function* slicesOf(view: BackendView, bucket: Bucket): Generator<PairSlice> {
  for (let start = new Uint8Array(0); ; ) {
    const entries = view.slice(bucket, { start, limit: pageEntries });
    if (entries.length === 0) return;
    start = Uint8Array.of(...entries.at(-1)!.key, 0);
    yield { bucket, entries };
  }
}

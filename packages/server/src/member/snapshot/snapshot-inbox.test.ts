import assert from "node:assert/strict";
import { test } from "node:test";
import { noBytes, type Snapshot } from "@etcd-ts/raft";
import { type BackendPair, buckets, type Replacements, silentLogger } from "../../ports/index.ts";
import { FakeClock, FakeDisk, RecordedMetrics, SeededRandom } from "../../ports/testing/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { SnapshotInbox } from "./snapshot-inbox.ts";
import { encodeContent } from "./store-content.ts";

const dir = "/data/member/snap";
const name = Uint8Array.of(1);

function snapshotAt(index: number): Snapshot {
  const confState = { voters: [1n], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  return { data: noBytes, metadata: { index, term: 2, confState } };
}

/** Returns the encoded content of a store with one key, whose value is `index`. */
async function contentOf(index: number): Promise<AsyncIterable<Uint8Array>> {
  const backend = new MemoryBackend();
  backend.put(buckets.key, name, Uint8Array.of(index));
  await backend.commit();
  return encodeContent(backend.view());
}

async function emptyInbox() {
  const disk = new FakeDisk({ random: new SeededRandom(1) });
  await disk.mkdir(dir);
  const parts = { disk, log: silentLogger, clock: new FakeClock(), metrics: new RecordedMetrics(), dir };
  return { disk, parts, inbox: new SnapshotInbox(parts), backend: new MemoryBackend() };
}

test("a snapshot that arrives while an older one is installed can be installed after it", async () => {
  const { disk, inbox, backend } = await emptyInbox();
  await inbox.receive(snapshotAt(5), await contentOf(5));
  const newer = await contentOf(9);
  await Promise.all([inbox.install(snapshotAt(5), backend), inbox.receive(snapshotAt(9), newer)]);
  assert.equal(backend.get(buckets.key, name)?.[0], 5);
  await inbox.install(snapshotAt(9), backend);
  assert.equal(backend.get(buckets.key, name)?.[0], 9);
  assert.deepEqual(await disk.readdir(dir), []);
});

test("installing a snapshot removes older snapshots that were received but not installed", async () => {
  const { disk, inbox, backend } = await emptyInbox();
  await inbox.receive(snapshotAt(4), await contentOf(4));
  await inbox.receive(snapshotAt(5), await contentOf(5));
  await inbox.install(snapshotAt(5), backend);
  assert.deepEqual(await disk.readdir(dir), []);
});

test("with a backend that stages replacement stores, a received snapshot needs no file, and complete() installs the staged store", async () => {
  const { disk, backend, parts } = await emptyInbox();
  const stores = new Map<string, BackendPair[]>();
  const replacements: Replacements = {
    async write(storeName, content) {
      const pairs: BackendPair[] = [];
      for await (const pair of content) pairs.push(pair);
      stores.set(storeName, pairs);
    },
    names: async () => [...stores.keys()],
    async install(storeName) {
      for (const { bucket, key, value } of stores.get(storeName)!) backend.put(bucket, key, value);
    },
    remove: async (storeName) => void stores.delete(storeName),
  };
  const inbox = new SnapshotInbox({ ...parts, replacements });
  for (const index of [5, 9]) await inbox.receive(snapshotAt(index), await contentOf(index));
  assert.deepEqual([stores.size, await disk.readdir(dir)], [2, []]);
  await inbox.complete(snapshotAt(5), backend);
  assert.deepEqual([backend.get(buckets.key, name)?.[0], stores.size], [5, 0]);

  // complete() must also install a snapshot file, which an earlier release may have left just before the upgrade.
  await new SnapshotInbox(parts).receive(snapshotAt(12), await contentOf(12));
  await inbox.complete(snapshotAt(12), backend);
  assert.deepEqual([backend.get(buckets.key, name)?.[0], await disk.readdir(dir)], [12, []]);
});

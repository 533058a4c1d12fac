/** Tests reads that are in progress when a leader's snapshot replaces the store. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdError, KeyValue, PutRequest, RangeRequest } from "@etcd-ts/proto";
import { type BackendPair, buckets, silentLogger } from "../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../ports/testing/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { applyPut, isFailure, MvccStore, type RangeCursor } from "./index.ts";

const noLeases = { exists: () => false, attach() {}, detach() {} };
const everything = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
/** The number of keys in each store. It is large enough that hashing them takes more than one slice. */
const keys = 600;

function openStore() {
  const backend = new MemoryBackend();
  const clock = new FakeClock();
  const parts = { backend, clock, log: silentLogger, metrics: new RecordedMetrics() };
  return { backend, clock, store: MvccStore.open(parts, { cacheBytesMax: 100, compactionPauseMs: 1 }) };
}

/** Puts a new version of every key, with the given one-byte value. */
function putAll(store: MvccStore, value: number): void {
  for (let index = 0; index < keys; index++) {
    const request = PutRequest.create({ key: Uint8Array.of(1, index >> 8, index & 255), value: Uint8Array.of(value) });
    applyPut(store, request, { leases: noLeases });
  }
}

/**
 * Returns a follower's store with one version of each key, and a leader's store with two. If `compacted` is true, the
 * leader has compacted the first versions.
 */
async function behindLeader({ compacted }: { compacted: boolean }) {
  const follower = openStore();
  putAll(follower.store, 1);
  const leader = openStore();
  putAll(leader.store, 1);
  putAll(leader.store, 2);
  if (compacted) {
    const compaction = leader.store.compact(leader.store.currentRevision);
    assert.ok(!isFailure(compaction));
    for (let round = 0; round < 100; round++) {
      leader.clock.advance(10);
      await new Promise<void>((resolve) => setImmediate(resolve));
      await leader.backend.commit();
    }
    await compaction.done;
  }
  await leader.backend.commit();
  const install = () => follower.backend.replace(contentOf(leader.backend), () => follower.store.reload());
  return { ...follower, leader, install };
}

async function* contentOf(backend: MemoryBackend): AsyncGenerator<BackendPair> {
  const view = backend.view();
  for (const bucket of Object.values(buckets)) {
    for (const { key, value } of view.slice(bucket, { start: new Uint8Array(0), limit: 100_000 }))
      yield { bucket, key, value };
  }
  view.close();
}

function openRange(store: MvccStore): RangeCursor {
  const cursor = store.openRange(RangeRequest.create(everything));
  assert.ok(!isFailure(cursor));
  return cursor;
}

/** Reads the remaining values of a cursor. */
function valuesOf(cursor: RangeCursor): number[] {
  const values: number[] = [];
  while (!cursor.done)
    for (const kv of cursor.next({ bytesMax: 200, keysMax: 10 })) values.push(KeyValue.decode(kv).value[0]!);
  return values;
}

test("an open range cursor keeps reading at its revision when a snapshot replaces the store", async () => {
  const { store, install } = await behindLeader({ compacted: false });
  const cursor = openRange(store);
  const first = cursor.next({ bytesMax: 200, keysMax: 10 });
  await install();
  const values = valuesOf(cursor);
  assert.equal(first.length + values.length, keys);
  assert.deepEqual([...new Set(values)], [1]);
  assert.equal(cursor.count, keys);
  assert.deepEqual([...new Set(valuesOf(openRange(store)))], [2]);
});

test("an open range cursor throws compacted if a snapshot replaces the store with one that no longer has the cursor's revision", async () => {
  const { store, install } = await behindLeader({ compacted: true });
  const cursor = openRange(store);
  cursor.next({ bytesMax: 200, keysMax: 10 });
  await install();
  assert.throws(
    () => valuesOf(cursor),
    (error) => error instanceof EtcdError && error.code === "compacted",
  );
  cursor.close();
  assert.equal(valuesOf(openRange(store)).length, keys);
});

test("if a snapshot replaces the store during hashKv(), the result is the hash of the new store", async () => {
  for (const compacted of [false, true]) {
    const { store, clock, leader, install } = await behindLeader({ compacted });
    const hashing = store.hashKv(0);
    await install();
    const run = setInterval(() => {
      clock.advance(1);
      leader.clock.advance(1);
    }, 0);
    const outcomes = await Promise.all([hashing, leader.store.hashKv(0)]);
    clearInterval(run);
    assert.deepEqual(outcomes[0], outcomes[1]);
  }
});

test("after prepareReload(), reload() does not scan the backend, and every key is found", async (t) => {
  const { backend, clock, store, leader, install } = await behindLeader({ compacted: false });
  const view = leader.backend.view();
  await store.prepareReload(view);
  view.close();
  assert.equal(store.currentRevision, keys + 1);
  const scans = t.mock.method(backend, "scan").mock;
  await install();
  assert.equal(scans.callCount(), 0);
  assert.equal(store.currentRevision, leader.store.currentRevision);
  assert.deepEqual(valuesOf(openRange(store)), new Array(keys).fill(2));
  assert.equal(clock.pendingTimers, 0);
});

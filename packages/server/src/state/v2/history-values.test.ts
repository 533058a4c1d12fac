import assert from "node:assert/strict";
import { test } from "node:test";
import { Request } from "@etcd-ts/proto";
import { joined } from "../../lib/bytes.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { decodeV2Snapshot } from "./etcd-snapshot.ts";
import type { V2Event } from "./event.ts";
import { storedSnapshotPieces } from "./stored-tree.ts";
import { loadV2Bucket } from "./v2-bucket.ts";
import { V2Store } from "./v2-store.ts";

const path = "/1/state";

/**
 * Rewrites one key `count` times with values of about `chars` characters, and returns the events as they were applied.
 */
async function rewritten({ count, chars }: { count: number; chars: number }) {
  const backend = new MemoryBackend();
  const store = V2Store.open({ backend });
  const events: V2Event[] = [];

  for (let i = 0; i < count; i++) {
    const { event } = store.apply(Request.create({ method: "PUT", path, val: `${i}<é\n${"x".repeat(chars)}` }));
    assert.ok(event !== undefined);
    events.push(event);
    store.stage();
  }
  await backend.commit();
  return { backend, store, events };
}

function eventSince(store: V2Store, sinceIndex: number): Promise<V2Event | undefined> {
  const watcher = store.watch({ path, recursive: false, stream: false, sinceIndex, rules: "3.4" });
  assert.ok(!("code" in watcher), `the event of index ${sinceIndex} was cleared`);
  return watcher.next();
}

test("watchers receive the last 1,000 events unchanged, and the large values of those events are read from the backend", async (t) => {
  const { backend, store, events } = await rewritten({ count: 1100, chars: 2100 });
  const peek = t.mock.method(backend, "peek");

  for (const event of events.slice(-1000)) assert.deepEqual(await eventSince(store, event.storeIndex), event);

  assert.equal(peek.mock.callCount(), 1000);
});

test("a watch from a past index does not read the backend for a small value, or for the events that it skips", async (t) => {
  const { backend, store } = await rewritten({ count: 10, chars: 5000 });
  store.apply(Request.create({ method: "PUT", path: "/1/other", val: "small" }));
  await backend.commit();
  const peek = t.mock.method(backend, "peek");

  const watcher = store.watch({ path: "/1/other", recursive: false, stream: false, sinceIndex: 1, rules: "3.4" });

  assert.ok(!("code" in watcher));
  assert.equal((await watcher.next())?.node.value, "small");
  assert.equal(peek.mock.callCount(), 0);
});

test("a reopened store does not load the history's large values into memory, but still serves them to watchers", async () => {
  const { backend, events } = await rewritten({ count: 20, chars: 5000 });

  const loaded = loadV2Bucket(backend)?.events ?? [];
  assert.equal(loaded.length, events.length);
  assert.ok(loaded.every(({ node, prevNode }) => node.value === undefined && prevNode?.value === undefined));

  const reopened = V2Store.open({ backend });
  for (const { storeIndex, node, prevNode } of events) {
    const served = await eventSince(reopened, storeIndex);
    assert.deepEqual([served?.node.value, served?.prevNode?.value], [node.value, prevNode?.value]);
  }
});

test("a snapshot has the newest events that fit in historyBytesMax, and at least one, also after the ring buffer wraps", async () => {
  for (const count of [1, 5, 999, 1000, 1001, 1700]) {
    const { backend } = await rewritten({ count, chars: 10 });
    const indexesWithin = (historyBytesMax: number) => {
      const pieces = storedSnapshotPieces(backend.view(), { historyBytesMax });
      const { index, events } = decodeV2Snapshot(joined([...pieces]));
      assert.equal(index, count);
      return events.map(({ storeIndex }) => storeIndex);
    };
    const newest = (wanted: number) => Array.from({ length: count }, (_, at) => at + 1).slice(-wanted);

    assert.deepEqual(indexesWithin(Number.POSITIVE_INFINITY), newest(1000));
    assert.deepEqual(indexesWithin(0), newest(1));
    // Each stored event takes a little over 200 bytes, so three fit in 800.
    assert.deepEqual(indexesWithin(800), newest(3));
  }
});

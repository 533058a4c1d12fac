import assert from "node:assert/strict";
import { test } from "node:test";
import { PutRequest, RangeRequest, SortOrder, SortTarget } from "@etcd-ts/proto";
import { silentLogger } from "../../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../../ports/testing/index.ts";
import { MemoryBackend } from "../../../storage/backend/testing/index.ts";
import { applyPut, isFailure, MvccStore, type RangeCursor } from "../index.ts";

const noLeases = { exists: () => false, attach() {}, detach() {} };
const everything = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

function storeOf(
  keys: number,
  valueBytes: number,
  parts = { backend: new MemoryBackend(), clock: new FakeClock() },
): MvccStore {
  const metrics = new RecordedMetrics();
  const store = MvccStore.open({ ...parts, log: silentLogger, metrics }, { cacheBytesMax: 100 });
  for (let index = 0; index < keys; index++) {
    const key = Uint8Array.of(1, index >> 8, index & 255);
    applyPut(store, PutRequest.create({ key, value: new Uint8Array(valueBytes) }), { leases: noLeases });
  }
  return store;
}

function open(store: MvccStore, request: Partial<RangeRequest>): RangeCursor {
  const cursor = store.openRange(RangeRequest.create({ ...everything, ...request }));
  assert.ok(!isFailure(cursor));
  return cursor;
}

test("a count-only range never sets `more`, in any sort order", () => {
  const store = storeOf(3, 1);
  for (const sortOrder of Object.values(SortOrder)) {
    const { done, more, count } = open(store, { countOnly: true, limit: 1, sortOrder });
    assert.deepEqual({ done, more, count }, { done: true, more: false, count: 3 });
  }
});

test("RangeCursor.next() exceeds bytesMax by at most one record, even if the range is filtered, sorted or keys-only", () => {
  const store = storeOf(300, 1000);
  const kinds: Partial<RangeRequest>[] = [
    {},
    { keysOnly: true },
    { minModRevision: 290 },
    { sortOrder: SortOrder.DESCEND },
    { sortTarget: SortTarget.CREATE, sortOrder: SortOrder.DESCEND },
  ];
  for (const kind of kinds) {
    const cursor = open(store, kind);
    let slices = 0;
    for (; !cursor.done; slices++) assert.ok(cursor.next({ bytesMax: 10_000, keysMax: 1000 }).length <= 10);
    assert.ok(slices >= 30, `${slices} slices`);
  }
});

test("visit() passes its callback the same key-values that next() returns", () => {
  const store = storeOf(20, 50);
  for (const keysOnly of [false, true]) {
    const kept = open(store, { keysOnly }).next({ bytesMax: 10_000, keysMax: 100 });
    const visited: Uint8Array[] = [];
    open(store, { keysOnly }).visit({ bytesMax: 10_000, keysMax: 100 }, (kv) => visited.push(kv.slice()));
    assert.deepEqual(visited, kept);
  }
});

test("RangeCursor.visit() returns within 10 ms if records come from a slow disk, even if the range is sorted", () => {
  const clock = new FakeClock();
  const backend = new MemoryBackend();
  const store = storeOf(100, 10, { backend, clock });
  const peek = backend.peek.bind(backend);
  backend.peek = (bucket, key) => {
    clock.advance(2);
    return peek(bucket, key);
  };
  for (const kind of [{}, { sortTarget: SortTarget.CREATE, sortOrder: SortOrder.DESCEND }]) {
    const cursor = open(store, kind);
    let count = 0;
    while (!cursor.done) {
      const startedMs = clock.nowMs();
      cursor.visit({ bytesMax: 1_000_000, keysMax: 1000 }, () => count++);
      assert.ok(clock.nowMs() - startedMs <= 10);
    }
    assert.equal(count, 100);
  }
});

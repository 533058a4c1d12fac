import assert from "node:assert/strict";
import { test } from "node:test";
import { KeyValue, PutRequest, RangeRequest, SortOrder, SortTarget } from "@etcd-ts/proto";
import fc from "fast-check";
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
  const sorts = [SortTarget.CREATE, SortTarget.VALUE].map((sortTarget) => ({
    sortTarget,
    sortOrder: SortOrder.DESCEND,
  }));
  for (const kind of [{}, ...sorts]) {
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

test("a range that is sorted by revision or version, as a lock's queue is, reads only the records that it returns", (t) => {
  const backend = new MemoryBackend();
  const store = storeOf(1000, 200, { backend, clock: new FakeClock() });
  const peek = t.mock.method(backend, "peek");

  for (const sortTarget of [SortTarget.CREATE, SortTarget.MOD, SortTarget.VERSION]) {
    peek.mock.resetCalls();
    const cursor = open(store, { sortTarget, sortOrder: SortOrder.DESCEND, limit: 1, maxCreateRevision: 500 });
    while (!cursor.done) cursor.visit({ bytesMax: 10_000, keysMax: 100 }, () => {});
    assert.equal(peek.mock.callCount(), 1);
  }
});

test("a sorted range with a limit returns the start of the whole order, ties in key order, at any revision", () => {
  const store = storeOf(400, 1);
  for (let step = 0; step < 600; step++) {
    const index = (step * step * 7 + step) % 400;
    const put = { key: Uint8Array.of(1, index >> 8, index & 255), value: Uint8Array.of(step % 5) };
    applyPut(store, PutRequest.create(put), { leases: noLeases });
  }
  const read = (request: Partial<RangeRequest>) => {
    const cursor = open(store, request);
    const kvs: KeyValue[] = [];
    while (!cursor.done) kvs.push(...cursor.next({ bytesMax: 1000, keysMax: 50 }).map((kv) => KeyValue.decode(kv)));
    return { kvs, more: cursor.more };
  };
  const weights = {
    [SortTarget.VERSION]: (kv: KeyValue) => kv.version,
    [SortTarget.CREATE]: (kv: KeyValue) => kv.createRevision,
    [SortTarget.MOD]: (kv: KeyValue) => kv.modRevision,
    [SortTarget.VALUE]: (kv: KeyValue) => kv.value[0]!,
  };
  const requests = fc.record({
    sortTarget: fc.constantFrom(SortTarget.VERSION, SortTarget.CREATE, SortTarget.MOD, SortTarget.VALUE),
    sortOrder: fc.constantFrom(SortOrder.ASCEND, SortOrder.DESCEND),
    limit: fc.integer({ min: 1, max: 200 }),
    revision: fc.constantFrom(0, 300, 700),
    minModRevision: fc.constantFrom(0, 250),
  });

  const property = fc.property(requests, (request) => {
    const { sortTarget, sortOrder, limit, revision, minModRevision } = request;
    const sign = sortOrder === SortOrder.ASCEND ? 1 : -1;
    const all = read({ revision, minModRevision }).kvs;
    all.sort((a, b) => sign * (weights[sortTarget](a) - weights[sortTarget](b)));
    assert.deepEqual(read(request), { kvs: all.slice(0, limit), more: all.length > limit });
  });
  fc.assert(property);
});

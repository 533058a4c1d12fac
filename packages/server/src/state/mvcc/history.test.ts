import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../ports/testing/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { type LeaseAttachments, MvccStore } from "./index.ts";

const leases: LeaseAttachments = { exists: () => true, attach() {}, detach() {} };

/** Returns a store in which every revision has the given number and size of events. */
function storeOf(shape: { revisions: number; eventsEach: number; valueBytes: number }): MvccStore {
  const parts = { backend: new MemoryBackend(), clock: new FakeClock(), log: silentLogger };
  const store = MvccStore.open({ ...parts, metrics: new RecordedMetrics() });
  for (let n = 0; n < shape.revisions; n++) {
    store.write(leases, (txn) => {
      for (let key = 0; key < shape.eventsEach; key++) {
        txn.put(Uint8Array.of(key), { value: new Uint8Array(shape.valueBytes), lease: 0n });
      }
    });
  }
  return store;
}

/** Reads the whole history with repeated calls, and returns the number of revisions that each call returned. */
function partsOf(store: MvccStore): number[] {
  const counts: number[] = [];
  let next = 2;
  for (let part = store.history(next, store.currentRevision, 512); part.length > 0; ) {
    assert.deepEqual(
      part.map(({ revision }) => revision),
      part.map((_, i) => next + i),
    );
    counts.push(part.length);
    next += part.length;
    part = store.history(next, store.currentRevision, 512);
  }
  assert.equal(next, store.currentRevision + 1);
  return counts;
}

test("history() returns at most about 256 KiB of values per call, but does not split a single revision that is larger", () => {
  const half = 128 * 1024;
  assert.deepEqual(partsOf(storeOf({ revisions: 5, eventsEach: 1, valueBytes: half })), [1, 1, 1, 1, 1]);
  assert.deepEqual(partsOf(storeOf({ revisions: 40, eventsEach: 1, valueBytes: 25_000 })), [10, 10, 10, 10]);
  assert.deepEqual(partsOf(storeOf({ revisions: 3, eventsEach: 5, valueBytes: half })), [1, 1, 1]);
});

test("history() leaves out the events of a very large revision, which eventsFrom() reads from any position", () => {
  const store = storeOf({ revisions: 2, eventsEach: 40, valueBytes: 100_000 });
  assert.deepEqual(store.history(2, 3, 512), [{ revision: 2, events: [] }]);
  const rest = Array.from(store.eventsFrom(2, 7), ({ sub, key }) => [sub, key[0]]);
  assert.deepEqual(
    rest,
    Array.from({ length: 33 }, (_, i) => [7 + i, 7 + i]),
  );
});

test("history() of small values stops at the limit, and leaves the last, possibly incomplete revision for the next call", () => {
  assert.deepEqual(partsOf(storeOf({ revisions: 1000, eventsEach: 1, valueBytes: 10 })), [511, 489]);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../ports/testing/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { MvccStore } from "./index.ts";

const noLeases = { exists: () => false, attach() {}, detach() {} };
const keyOf = (n: number) => Uint8Array.of(1, n >> 8, n);

test("a transaction that deletes 9,000 keys returns its events in order, as an iterable instead of an array", () => {
  const parts = {
    backend: new MemoryBackend(),
    clock: new FakeClock(),
    log: silentLogger,
    metrics: new RecordedMetrics(),
  };
  const store = MvccStore.open(parts);
  const content = { value: Uint8Array.of(7), lease: 0n };
  store.write(noLeases, (txn) => {
    for (let n = 0; n < 10_000; n++) txn.put(keyOf(n), content);
  });
  const { revision, events } = store.write(noLeases, (txn) => {
    assert.equal(txn.deleteRange({ start: keyOf(1), end: keyOf(9001) }), 9000);
    txn.put(keyOf(0), content);
  })!;
  assert.equal(store.keyCount, 1000);
  assert.ok(!Array.isArray(events));
  const found = [...events];
  assert.deepEqual(
    found.map(({ type, key }) => `${type} ${key.join()}`),
    [...Array.from({ length: 9000 }, (_, n) => `1 ${keyOf(n + 1).join()}`), `0 ${keyOf(0).join()}`],
  );
  assert.ok(found.every(({ modRevision }) => modRevision === revision));
});

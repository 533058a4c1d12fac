import assert from "node:assert/strict";
import { test } from "node:test";
import { DeleteRangeRequest, RangeRequest } from "@etcd-ts/proto";
import { atOnce } from "../../lib/slices.ts";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../ports/testing/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { applyDeleteRangeInSlices, MvccStore } from "./index.ts";

const leases = { exists: () => true, attach() {}, detach() {} };
const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

test("between the slices of a delete, readers see the state before it and the backend does not commit", async () => {
  const backend = new MemoryBackend();
  const parts = { backend, clock: new FakeClock(), log: silentLogger, metrics: new RecordedMetrics() };
  const store = MvccStore.open(parts, { sliceKeys: 2 });
  store.write(leases, (txn) => {
    for (let key = 1; key <= 20; key++) txn.put(Uint8Array.of(key), { value: Uint8Array.of(key), lease: 0n });
  });
  const read = () => [
    store.range(RangeRequest.create(all)),
    store.range(RangeRequest.create({ ...all, countOnly: true })),
    store.newest(Uint8Array.of(1)),
    store.every({ start: all.key }, () => true),
  ];
  const before = read();
  const slices = applyDeleteRangeInSlices(store, DeleteRangeRequest.create({ ...all, prevKv: true }), { leases });
  slices.next();
  let isCommitted = false;
  const commit = backend.commit().then(() => {
    isCommitted = true;
  });
  while (store.keyCount > 4) {
    assert.equal(slices.next().done, false);
    await Promise.resolve();
    assert.deepEqual(read(), before);
    assert.equal(isCommitted, false);
  }
  const { response } = atOnce(slices);
  assert.deepEqual([response.deleted, response.prevKvs.length, store.currentRevision], [20, 20, 3]);
  await commit;
});

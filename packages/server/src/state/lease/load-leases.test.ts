import assert from "node:assert/strict";
import { test } from "node:test";
import { buckets } from "../../ports/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { encodeLeaseRecord, leaseKey } from "./lease-record.ts";
import { loadLeases } from "./load-leases.ts";

test("a record that cannot be decoded, or is that of another lease, is reported with its key", () => {
  for (const [value, found] of [
    [Uint8Array.of(0xff), "an invalid leasepb.Lease"],
    [encodeLeaseRecord({ id: 8n, ttl: 5, remainingTtl: 0 }), "the record of lease 8"],
  ] as const) {
    const backend = new MemoryBackend();
    backend.put(buckets.lease, leaseKey(7n), value);

    const message = `bucket lease, key [0 0 0 0 0 0 0 7]: expected that lease's record, found ${found}`;
    assert.throws(() => [...loadLeases(backend)], { name: "LeaseCorruptError", message });
  }
});

test("every lease is loaded once, also from a full page and beyond it", () => {
  const backend = new MemoryBackend();
  for (let id = 1n; id <= 10_001n; id++) {
    backend.put(buckets.lease, leaseKey(id), encodeLeaseRecord({ id, ttl: 5, remainingTtl: 0 }));
  }
  assert.equal([...loadLeases(backend)].length, 10_001);
});

test("the error for a record that cannot be decoded has the decoder's error as its cause", () => {
  const backend = new MemoryBackend();
  backend.put(buckets.lease, leaseKey(7n), Uint8Array.of(0xff));
  assert.throws(
    () => [...loadLeases(backend)],
    (error: Error) => error.cause instanceof Error,
  );
});

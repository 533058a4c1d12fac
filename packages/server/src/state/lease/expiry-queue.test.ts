import assert from "node:assert/strict";
import { test } from "node:test";
import { ExpiryQueue } from "./expiry-queue.ts";
import { createLease } from "./lease.ts";

/**
 * Returns a queue that checkpoints every ten seconds, and the leases 1, 2, … with the given TTLs, which start at
 * time 0.
 */
function fixture(...ttls: number[]) {
  const queue = new ExpiryQueue(10_000);
  const leases = ttls.map((ttl, at) => ({
    ...createLease(BigInt(at + 1), { ttl, remainingTtl: 0 }),
    expiryMs: ttl * 1000,
  }));
  for (const lease of leases) queue.add(lease, 0);
  return { queue, leases };
}

test("a lease is reported at the millisecond of its expiry, earliest first, and again three seconds later", () => {
  const { queue } = fixture(3, 2, 2, 9);
  assert.deepEqual([queue.expired(1999, 9), queue.expired(2000, 1).length], [[], 1]);
  assert.equal(queue.expired(3000, 9).at(-1), 1n);

  assert.deepEqual([queue.expired(4999, 9), queue.expired(5000, 9).length], [[], 1]);
});

test("a renewed lease is reported only at its new expiry", () => {
  const { queue, leases } = fixture(2);
  queue.renew(leases[0]!, 1000);
  assert.deepEqual([queue.expired(2999, 9), queue.expired(3000, 9)], [[], [1n]]);
});

test("only a lease that outlives the interval is checkpointed, once per interval, with its TTL rounded up", () => {
  const { queue, leases } = fixture(10, 25);
  assert.equal(leases[0]?.checkpoint, undefined);

  const due = [9999, 10_000, 19_999, 20_500, 30_500].map((nowMs) => queue.dueCheckpoints(nowMs, 9));
  assert.deepEqual(due, [[], [{ id: 2n, remainingTtl: 15 }], [], [{ id: 2n, remainingTtl: 5 }], []]);
});

test("a lease that has just been renewed, or has just expired, gets no checkpoint", () => {
  const { queue, leases } = fixture(60, 20);
  queue.renew(leases[0]!, 20_000);
  assert.deepEqual(queue.dueCheckpoints(20_000, 9), []);
});

test("withdrawals come before checkpoints, and both respect the limit", () => {
  const { queue, leases } = fixture(60, 60, 60);
  for (const lease of leases.slice(0, 2)) queue.renew(Object.assign(lease, { remainingTtl: 5 }), 10_000);

  const due = [1, 2, 3, 4].map(() =>
    queue.dueCheckpoints(10_000, 1).map(({ id, remainingTtl }) => `${id}: ${remainingTtl}`),
  );
  assert.deepEqual(due, [["1: 0"], ["2: 0"], ["3: 50"], []]);
});

test("nothing is due for a lease that was removed, or after the queue was cleared", () => {
  for (const isCleared of [false, true]) {
    const { queue, leases } = fixture(60);
    queue.renew(Object.assign(leases[0]!, { remainingTtl: 59 }), 0);
    if (isCleared) queue.clear();
    else queue.remove(leases[0]!);

    assert.deepEqual([queue.dueCheckpoints(10_000, 9), queue.expired(60_000, 9)], [[], []]);
  }
});

test("one call visits at most 20,000 renewed leases, and the next call continues behind them", () => {
  const { queue, leases } = fixture(...Array<number>(20_000).fill(20));
  const last = { ...createLease(0n, { ttl: 21, remainingTtl: 0 }), expiryMs: 21_000 };
  queue.add(last, 1);

  for (const lease of leases) queue.renew(lease, 15_000);
  assert.deepEqual(
    [queue.dueCheckpoints(15_000, 9), queue.dueCheckpoints(15_000, 9)],
    [[], [{ id: 0n, remainingTtl: 6 }]],
  );
  assert.deepEqual([queue.expired(21_000, 9), queue.expired(21_000, 9)], [[], [0n]]);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../ports/testing/index.ts";
import { Lessor } from "../../state/lease/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { LeaseCalls } from "./lease-calls.ts";

/** Returns a member that considers itself the leader, and granted lease 1 with a TTL of 10 seconds a second ago. */
function memberWith(confirmed: boolean, checkpointError?: Error) {
  const clock = new FakeClock();
  const common = { clock, log: silentLogger, metrics: new RecordedMetrics() };
  const lessor = Lessor.open({ ...common, backend: new MemoryBackend(), options: { minTtl: 1 } });
  lessor.promote(0);
  lessor.grant(1n, 10);
  clock.advance(1000);
  const calls = new LeaseCalls({
    store: { betweenWrites: async (read) => read() },
    lessor,
    clock,
    network: { request: () => Promise.reject(new Error("unreachable")) },
    timeoutMs: 1000,
    leaderId: () => 1n,
    isLeader: () => true,
    confirmLeadership: async () => confirmed,
    proposeCheckpoint: (_request, done) => done(checkpointError),
  });
  return { calls, lessor };
}

test("a leader whose leadership is confirmed renews an existing lease, and returns leaseNotFound for an unknown one", async () => {
  const { calls } = memberWith(true);
  assert.deepEqual(await calls.renewHere(1n), { ttl: 10 });
  assert.equal(await calls.renewHere(2n), "leaseNotFound");
  assert.equal((await calls.timeToLiveHere(1n, { keys: false }))?.lease?.ttl, 10);
});

test("a deposed leader neither renews a lease nor reports its existence or TTL (etcd-io/etcd#15247, #20615)", async () => {
  const { calls, lessor } = memberWith(false);
  assert.equal(await calls.renewHere(1n), "notLeader");
  assert.equal(await calls.renewHere(2n), "notLeader");
  assert.equal(await calls.timeToLiveHere(1n, { keys: false }), undefined);
  assert.equal(lessor.timeToLive(1n)?.ttl, 9);
});

test("a lease renewal times out if the leader sends only malformed responses", async () => {
  const clock = new FakeClock();
  const common = { clock, log: silentLogger, metrics: new RecordedMetrics() };
  const calls = new LeaseCalls({
    store: { betweenWrites: async (read) => read() },
    lessor: Lessor.open({ ...common, backend: new MemoryBackend(), options: { minTtl: 1 } }),
    clock,
    network: { request: async () => ({ status: 200, headers: {}, body: Uint8Array.of(255, 255) }) },
    timeoutMs: 1000,
    leaderId: () => 2n,
    isLeader: () => false,
    confirmLeadership: async () => false,
    proposeCheckpoint: (_request, done) => done(undefined),
  });
  let outcome: unknown;
  const settle = (how: unknown) => {
    outcome = how;
  };
  void calls.renew(1n).then(settle, () => settle("rejected"));
  for (let round = 0; round < 100 && outcome === undefined; round++) {
    for (let hop = 0; hop < 10; hop++) await undefined;
    clock.advance(50);
  }
  assert.match(String(outcome), /request timed out/);
});

test("the renewal of a checkpointed lease succeeds only if the checkpoint is withdrawn", async () => {
  for (const [error, outcome] of [
    [undefined, { ttl: 10 }],
    [new Error("leader changed"), "notLeader"],
  ] as const) {
    const { calls, lessor } = memberWith(true, error);
    assert.deepEqual(await calls.renewHere(1n), { ttl: 10 });
    lessor.checkpoint(1n, 5);
    assert.deepEqual(await calls.renewHere(1n), outcome);
  }
});

test("a client's renewal on the leader returns the TTL, or 0 for an unknown lease", async () => {
  const { calls } = memberWith(true);
  assert.deepEqual([await calls.renew(1n), await calls.renew(2n)], [10, 0]);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseCheckpointRequest, LeaseRevokeRequest } from "@etcd-ts/proto";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../ports/testing/index.ts";
import { Lessor } from "../../state/lease/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { LeaseExpiry } from "./lease-expiry.ts";

/**
 * Returns a leader with leases 1 and 2, each with a TTL of ten seconds. The callbacks in `asked` complete its quorum
 * checks.
 */
function fixture() {
  const clock = new FakeClock();
  const common = { clock, log: silentLogger, metrics: new RecordedMetrics() };
  const lessor = Lessor.open({ ...common, backend: new MemoryBackend(), options: { minTtl: 1 } });
  const asked: ((leads: boolean) => void)[] = [];
  const revoked: bigint[] = [];
  const checkpointed: string[] = [];
  const cluster: { hasGoMember: boolean | undefined } = { hasGoMember: false };
  const expiry = new LeaseExpiry({
    clock,
    lessor,
    confirmLeadership: (done) => void asked.push(done),
    proposeRevoke: (request) => void revoked.push(LeaseRevokeRequest.decode(request).id),
    hasGoMember: () => cluster.hasGoMember,
    proposeCheckpoint: (request) => {
      const { checkpoints } = LeaseCheckpointRequest.decode(request);
      checkpointed.push(checkpoints.map(({ id, remainingTtl }) => `${id}: ${remainingTtl}`).join());
      for (const one of checkpoints) lessor.checkpoint(one.id, one.remainingTtl);
    },
  });
  expiry.lead(0);
  asked.pop()!(true);
  lessor.grant(1n, 10);
  lessor.grant(2n, 10);
  return { clock, expiry, lessor, asked, revoked, checkpointed, cluster };
}

test("expired leases are revoked only after a quorum has confirmed the leader", () => {
  const { clock, asked, revoked } = fixture();
  clock.advance(9_900);
  assert.equal(asked.length, 0);
  clock.advance(1_100);
  assert.ok(asked.length > 0);
  assert.deepEqual(revoked, []);
  asked[0]!(true);
  assert.deepEqual(revoked.sort(), [1n, 2n]);
});

test("a deposed leader revokes no lease when it resumes from a long pause (etcd-io/etcd#15247)", () => {
  const { clock, asked, revoked } = fixture();
  clock.advance(100_000);
  for (const respond of asked) respond(false);
  assert.ok(asked.length > 0);
  assert.deepEqual(revoked, []);
});

test("a leader that is re-elected during its quorum check revokes no lease that expired in its earlier term", () => {
  const { clock, expiry, asked, revoked } = fixture();
  clock.advance(11_000);
  expiry.follow();
  expiry.lead(0);
  for (const respond of asked) respond(true);
  assert.deepEqual(revoked, []);
  const before = asked.length;
  clock.advance(11_000);
  asked[before]!(true);
  assert.deepEqual(revoked.sort(), [1n, 2n]);
});

test("lease checkpoints are written only while every member is known to run etcd-ts, and are withdrawn when a Go member appears", () => {
  const { clock, lessor, cluster } = fixture();
  lessor.grant(3n, 3600);
  const countAfter = (hasGoMember: boolean | undefined, ms: number) => {
    cluster.hasGoMember = hasGoMember;
    clock.advance(ms);
    return lessor.withdrawals(10).length;
  };
  assert.equal(countAfter(undefined, 301_000), 0);
  assert.equal(countAfter(false, 301_000), 1);
  assert.equal(countAfter(true, 1000), 0);
  assert.equal(countAfter(true, 301_000), 0);
});

test("a new leader starts the countdowns only when it has applied the log, and retries that check", () => {
  const { clock, expiry, lessor, asked } = fixture();
  lessor.checkpoint(1n, 1);
  expiry.lead(0);
  clock.advance(5_000);
  asked.pop()!(false);
  assert.deepEqual(lessor.keepAlive(2n), { outcome: "notLeader" });

  clock.advance(500);
  lessor.checkpoint(1n, 0);
  asked.pop()!(true);
  assert.equal(lessor.timeToLive(1n)?.ttl, 10);
  assert.deepEqual(asked, []);
});

test("a quorum check that succeeds after the loss of leadership starts no expiry", () => {
  const { clock, expiry, asked } = fixture();
  expiry.lead(0);
  expiry.follow();
  asked.pop()!(true);
  assert.equal(clock.pendingTimers, 0);
});

test("a renewed lease loses its checkpoint even while a member's release is unknown, and no proposal is empty", () => {
  const { clock, lessor, checkpointed, cluster } = fixture();
  cluster.hasGoMember = undefined;
  lessor.checkpoint(1n, 5);
  lessor.keepAlive(1n);
  clock.advance(2_000);

  assert.deepEqual(checkpointed, ["1: 0"]);
});

test("a renewal must withdraw a checkpoint that has been proposed, even if it is not applied yet", (t) => {
  const { clock, lessor } = fixture();
  lessor.grant(3n, 3600);
  t.mock.method(lessor, "checkpoint", () => true);
  clock.advance(301_000);

  assert.deepEqual(lessor.keepAlive(3n), { outcome: "renewed", ttl: 3600, withdrawCheckpoint: true });
});

test("a member that stops leading leaves no timer, and renews no lease", () => {
  const { clock, expiry, lessor } = fixture();
  expiry.follow();
  assert.deepEqual([clock.pendingTimers, lessor.keepAlive(1n).outcome], [0, "notLeader"]);
});

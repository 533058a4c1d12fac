/**
 * The wall clock can jump, for example through NTP or an operator. Members measure time with the monotonic clock, and
 * must be unaffected.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseGrantRequest } from "@etcd-ts/proto";
import { BareCluster } from "../testing/bare-cluster.ts";

const yearMs = 365 * 24 * 3_600_000;

test("a jump of the wall clock deposes no leader, and does not change the lifetime of leases", async () => {
  const cluster = await BareCluster.start(3);
  await cluster.until(() => cluster.leader !== undefined);
  const leader = cluster.leader!;
  const { term } = leader.member!;
  const grant = LeaseGrantRequest.encode({ id: 7n, ttl: 60 });
  await cluster.finish(new Promise<void>((done) => leader.member!.propose("leaseGrant", grant, () => done())));
  const grantedMs = cluster.clock.nowMs();
  const isThere = () => cluster.hosts.every(({ member }) => member!.lessor.exists(7n));
  for (const byMs of [yearMs, -3 * yearMs, 3_600_000]) {
    cluster.clock.jumpWall(byMs);
    await cluster.pass(10_000);
    assert.ok(isThere(), `it ended when the calendar moved by ${byMs} ms`);
  }
  await cluster.until(() => !isThere());
  const livedMs = cluster.clock.nowMs() - grantedMs;
  assert.ok(livedMs >= 60_000 && livedMs < 65_000, `it lived ${livedMs} ms`);
  assert.deepEqual([cluster.leader, leader.member!.term], [leader, term]);
});

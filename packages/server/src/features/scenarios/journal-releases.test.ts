/** Tests journal servers that meet a server of a release before 1.6. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeJournalCluster } from "../testing/index.ts";

/** Adds the row that a server of release 1.5 writes, which expires after `lifeMs`. */
function listOldServer(cluster: FakeJournalCluster, lifeMs: number): void {
  const sizes = { appliedIndex: 0, revision: 1, dbBytes: 0, dbInUseBytes: 0 };
  const info = JSON.stringify({ name: "old", version: "3.7.0", extensions: [], knowsTokenDigests: true, ...sizes });
  cluster.journal.tables.servers.push({ id: 7n, session: 1n, info, expiresMs: cluster.clock.nowMs() + lifeMs });
}

const newCluster = () => new FakeJournalCluster({ heartbeatMs: 100, electionMs: 1_000 });

test("a server does not start while one of an old release runs, and names the upgrade step", async () => {
  const cluster = newCluster();
  listOldServer(cluster, 60_000);
  const member = await cluster.run(cluster.add("a"));
  await assert.rejects(cluster.finish(member.published()), /server old runs an etcd-ts older than 1\.6: upgrade all/);
});

test("a server starts right after those of an old release were killed", async () => {
  const cluster = newCluster();
  listOldServer(cluster, 2_000);
  const member = await cluster.run(cluster.add("a"));
  await cluster.finish(member.published());
  assert.equal(member.membership.members.length, 1);
});

test("a running server goes on when one of an old release starts, and logs it once", async (t) => {
  const cluster = newCluster();
  const member = await cluster.run(cluster.add("a"));
  await cluster.finish(member.published());
  const logged = t.mock.method(member.ports.log, "error");

  listOldServer(cluster, 60_000);
  await cluster.elapse(10_000);
  assert.deepEqual([member.failure, logged.mock.callCount()], [undefined, 1]);
  assert.match(logged.mock.calls[0]!.arguments[0], /older than 1\.6/);
});

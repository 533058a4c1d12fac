/**
 * Tests faults that affect one server of a journal cluster. Complete members run on a fake clock, disk and database.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EntryApplier } from "../../member/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { JournalUnavailableError, readPosition } from "../journal/index.ts";
import { FakeJournalCluster } from "../testing/index.ts";

test("a leader that sends heartbeats but cannot read the journal is replaced", async (t) => {
  const cluster = new FakeJournalCluster();
  const connect = t.mock.method(cluster.journal, "connect");
  const leader = cluster.add("a");
  const other = cluster.add("b");
  await cluster.run(leader);
  await cluster.until(() => leader.member!.isLeader);
  await cluster.run(other);
  await cluster.until(() => other.member!.leaderId === leader.member!.memberId);
  connect.mock.calls[0]!.result!.read = () => new Promise(() => {});

  // A new server announces itself in the journal, which gives the leader something to read.
  await cluster.run(cluster.add("c"));
  await cluster.until(() => !leader.member!.isLeader && other.member!.leaderId !== leader.member!.memberId);
});

test("the journal position in the backend does not advance if applying a batch of entries throws", async (t) => {
  const cluster = new FakeJournalCluster();
  const put = t.mock.method(MemoryBackend.prototype, "put");
  const host = cluster.add("a");
  const member = await cluster.run(host);
  await cluster.finish(member.published());
  t.mock.method(EntryApplier.prototype, "apply", () => assert.fail("a defect"));
  member.proposeWhileLeading("leaseCheckpoint", new Uint8Array(0), () => {});
  await cluster.until(() => host.ends.length > 0);
  assert.equal(readPosition(put.mock.calls[0]!.this as MemoryBackend)?.index, member.appliedIndex);
});

test("the leader writes another checkpoint after a database failover has lost the last checkpoint", async () => {
  const cluster = new FakeJournalCluster({ snapshotCount: 5, snapshotCatchupEntries: 1_000 });
  const { journal } = cluster;
  const member = await cluster.run(cluster.add("a"));
  await cluster.finish(member.published());
  for (let i = 0; i < 5; i++) member.proposeWhileLeading("leaseCheckpoint", new Uint8Array(0), () => {});
  await cluster.until(() => journal.tables.head!.checkpoint !== undefined);
  journal.tables.head = { ...journal.tables.head!, checkpoint: undefined };
  for (let i = 0; i < 700 && journal.tables.head!.checkpoint === undefined; i++) await cluster.pass(100);
  assert.notEqual(journal.tables.head!.checkpoint, undefined);
});

test("an idle leader that cannot write to the journal is replaced, and reports no leader until it can write again", async (t) => {
  const cluster = new FakeJournalCluster();
  const connect = t.mock.method(cluster.journal, "connect");
  const leader = await cluster.run(cluster.add("a"));
  await cluster.until(() => leader.isLeader);
  const other = await cluster.run(cluster.add("b"));
  await cluster.finish(other.published());
  const fail = () => Promise.reject(new JournalUnavailableError("password authentication failed"));
  const database = connect.mock.calls[0]!.result!;
  const { append, probeWrite, pulse } = database;
  Object.assign(database, { append: fail, probeWrite: fail, pulse: fail });
  await cluster.until(() => other.isLeader);
  await cluster.pass(10_000);
  assert.equal(leader.leaderId, 0n);
  Object.assign(database, { append, probeWrite, pulse });
  await cluster.until(() => leader.leaderId === other.memberId);
});

test("with --initial-cluster-state=existing, a server fails to start instead of creating a missing journal", async () => {
  const cluster = new FakeJournalCluster({ initialClusterState: "existing" });
  await assert.rejects(cluster.run(cluster.add("a")), /there is no journal/);
  assert.equal(cluster.journal.tables.head, undefined);
});

for (const [what, origin, isStopped] of [
  ["the same database", {}, true],
  ["a restored base backup", { startedMs: 1 }, true],
  ["a promoted standby", { timeline: 2, startedMs: -1 }, true],
  ["a loaded dump", { tables: "copy" }, false],
  ["the original of its physical copy", { startedMs: -1 }, false],
] as const) {
  test(`a server that has applied more entries than exist in ${what} stops ${isStopped ? "the journal" : "only itself"}`, async () => {
    const cluster = new FakeJournalCluster();
    const { journal } = cluster;
    const host = cluster.add("a");
    const member = await cluster.run(host);
    await cluster.finish(member.published());
    const dump = structuredClone(journal.tables);
    member.proposeWhileLeading("leaseCheckpoint", new Uint8Array(0), () => {});
    await cluster.until(() => member.appliedIndex > dump.head!.index);
    Object.assign(journal, { tables: dump, origin: { ...journal.origin, ...origin } });
    await cluster.until(() => host.ends.length > 0);
    assert.equal(journal.tables.head!.stopReason !== undefined, isStopped);
  });
}

for (const isCreator of [true, false]) {
  test(`a default compaction policy ${isCreator ? "applies" : "does not apply"} if the journal was created ${isCreator ? "with" : "without"} one`, async (t) => {
    const cluster = new FakeJournalCluster();
    const policy = { mode: "periodic", retentionMs: 1_000 } as const;
    cluster.defaultCompaction = isCreator ? policy : undefined;
    const first = await cluster.run(cluster.add("a"));
    await cluster.finish(first.stop());

    const info = t.mock.method(cluster.log, "info");
    cluster.defaultCompaction = policy;
    await cluster.run(cluster.add("b"));
    await cluster.elapse(5_000);

    const messages = info.mock.calls.map((call) => call.arguments[0]);
    assert.equal(messages.includes("completed auto periodic compaction"), isCreator);
  });
}

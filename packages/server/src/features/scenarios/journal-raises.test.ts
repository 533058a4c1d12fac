/** Tests how an embedded journal server raises the revision after a failover or restore of its database. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { PutRequest } from "@etcd-ts/proto";
import type { JournalOrigin } from "../journal/index.ts";
import { FakeJournalCluster } from "../testing/index.ts";

/** Starts and stops a server with an empty store, and returns the revision at which it has served. */
async function servedRevision(cluster: FakeJournalCluster, name: string, earlierRevision?: number): Promise<number> {
  cluster.embedded = { acceptsLoss: true, earlierRevision, warn() {} };
  const member = await cluster.run(cluster.add(name));
  await cluster.finish(member.published());
  await cluster.finish(member.stop());
  return member.store.currentRevision;
}

/** Returns a cluster whose journal has just lost a raise to the revision `lost`, which is ahead of the clock. */
async function loseRaise() {
  const cluster = new FakeJournalCluster();
  const { journal } = cluster;
  await servedRevision(cluster, "a");
  journal.origin = { ...journal.origin, timeline: 2 };
  await servedRevision(cluster, "b");

  const tables = structuredClone(journal.tables);
  journal.origin = { ...journal.origin, timeline: 3 };
  const lost = await servedRevision(cluster, "c");
  Object.assign(journal, { tables, origin: { ...journal.origin, timeline: 4 } });
  return { cluster, lost };
}

test("a reload continues above a lost raise, and a reload without a loss raises nothing", async () => {
  const { cluster, lost } = await loseRaise();

  const raised = await servedRevision(cluster, "d", lost);
  assert.ok(raised > lost);
  assert.equal(await servedRevision(cluster, "e", raised), raised);
});

test("a reload raises the revision again if a new server has raised it too little", async () => {
  const { cluster, lost } = await loseRaise();
  await servedRevision(cluster, "new");

  const lastToken = lost + 10;
  assert.ok((await servedRevision(cluster, "d", lastToken)) > lastToken);
});

/** Returns a cluster whose servers accept no loss, and whose database has been served once. */
async function served() {
  const cluster = new FakeJournalCluster();
  cluster.embedded = { acceptsLoss: false, warn() {} };
  const start = async (name: string) => {
    const member = await cluster.run(cluster.add(name));
    await cluster.finish(member.published());
    return member;
  };
  const change = (origin: Partial<JournalOrigin>) => Object.assign(cluster.journal.origin, origin);
  return { cluster, start, change, first: await start("first") };
}

for (const { event, origin, ifStopped, ifRunning } of [
  { event: "a restart", origin: { startedMs: 5 }, ifStopped: false, ifRunning: false },
  { event: "a failover", origin: { timeline: 2 }, ifStopped: true, ifRunning: false },
  { event: "the restore of a dump", origin: { tables: "loaded" }, ifStopped: true, ifRunning: true },
]) {
  test(`without acceptsLoss, ${event} under a stopped service raises ${ifStopped ? "once" : "nothing"}`, async () => {
    const { cluster, start, change, first } = await served();
    await cluster.finish(first.stop());
    change(origin);

    const revision = (await start("second")).store.currentRevision;
    assert.equal(revision > 1e15, ifStopped);
    assert.equal((await start("third")).store.currentRevision, revision);
  });

  test(`without acceptsLoss, ${event} under a running service raises ${ifRunning ? "once" : "nothing"}`, async () => {
    const { cluster, start, change, first } = await served();
    change(origin);
    await cluster.elapse(3_000);

    const revision = first.store.currentRevision;
    assert.equal(revision > 1e15, ifRunning);
    assert.equal((await start("second")).store.currentRevision, revision);
  });
}

test("a journal without a recorded history, as after an upgrade, raises nothing", async () => {
  const { cluster, start, change, first } = await served();
  await cluster.finish(first.stop());
  cluster.journal.tables.timers.delete("served");
  change({ timeline: 2 });

  assert.equal((await start("second")).store.currentRevision, 1);
});

test("a raise without acceptsLoss accepts no loss: a server that has a lost write still stops the journal", async () => {
  const { cluster, start, change, first } = await served();
  const tables = structuredClone(cluster.journal.tables);
  const put = PutRequest.encode(PutRequest.create({ key: Uint8Array.of(1) }));
  await cluster.finish(new Promise((done) => first.propose("put", put, done)));
  await cluster.finish(first.stop());
  cluster.journal.tables = tables;
  change({ timeline: 2 });
  assert.ok((await start("second")).store.currentRevision > 1e15);

  await cluster.run(cluster.hosts[0]!);
  await cluster.elapse(3_000);
  assert.match(cluster.journal.tables.head?.stopReason ?? "", /^entries were lost/);
});

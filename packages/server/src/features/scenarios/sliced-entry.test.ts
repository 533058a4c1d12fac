/**
 * Tests reads, snapshots and recovery during a sliced entry: a large entry that is applied in several steps (slices).
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DeleteRangeRequest, LeaseGrantRequest, PutRequest, RequestOp, TxnRequest } from "@etcd-ts/proto";
import type { Member } from "../../member/index.ts";
import { countOf, text } from "../../member/testing/index.ts";
import { type BackendView, buckets } from "../../ports/index.ts";
import { isFailure, readAppliedIndex } from "../../state/mvcc/index.ts";
import { readPosition } from "../journal/index.ts";
import { FakeCluster, FakeHost, FakeJournalCluster, MemoryArchive } from "../testing/index.ts";

const keyCount = 120;
const options = { applySliceKeys: 1, snapshotCount: 5, snapshotCatchupEntries: 1 };
const putOf = (key: string, lease = 0n) => PutRequest.create({ key: text(key), lease });
const ignore = () => {};

/** A fake host or cluster, whose `until` advances the fake clock until a condition holds. */
type Time = Pick<FakeHost, "until">;

async function fill(time: Time, member: Member, lease = 0n): Promise<void> {
  const success = Array.from({ length: keyCount }, (_, at) =>
    RequestOp.create({ requestPut: putOf(`big/${at}`, lease) }),
  );
  member.propose("txn", TxnRequest.encode(TxnRequest.create({ success })), ignore);
  await time.until(() => member.store.keyCount === keyCount);
}

/** Proposes a put, the large delete and another put in one batch, and returns while the delete is partly applied. */
async function beginDelete(time: Time, member: Member): Promise<void> {
  const range = DeleteRangeRequest.create({ key: text("big/"), rangeEnd: text("big0") });
  member.propose("put", PutRequest.encode(putOf("before")), ignore);
  member.propose("deleteRange", DeleteRangeRequest.encode(range), ignore);
  member.propose("put", PutRequest.encode(putOf("after")), ignore);
  await time.until(() => member.store.keyCount < keyCount - 5);
  assert.ok(member.store.isWriteSuspended);
}

function contentOf(view: BackendView) {
  const records = view.slice(buckets.key, { start: new Uint8Array(0), limit: 1000 }).length;
  const index = readAppliedIndex(view);
  view.close();
  return { index, records };
}

async function hashOf(member: Member, revision = 0) {
  const outcome = await member.store.hashKv(revision);
  assert.ok(!isFailure(outcome));
  return [outcome.hashRevision, outcome.hash];
}

test("while an entry is applied in slices, reads and hashKv() see the state before it, and a snapshot waits for the state after it", async () => {
  const cluster = await FakeCluster.start(1, options);
  const member = cluster.hosts[0]!.member!;
  await fill(cluster, member);
  const index = member.appliedIndex;
  await beginDelete(cluster, member);
  const saving = member.stateReader.view();
  const hashing = member.store.hash();
  // A hash of all keys takes as many slices as their delete, so only that of the empty store ends earlier.
  const hashingKv = hashOf(member);
  await cluster.finish(hashOf(member, 1));
  assert.ok(member.store.isWriteSuspended);
  assert.equal(countOf(member), keyCount + 1);

  assert.deepEqual(contentOf(await cluster.finish(saving)), { index: index + 3, records: 2 * keyCount + 2 });
  assert.deepEqual(await cluster.finish(hashingKv), await cluster.finish(hashOf(member, 3)));
  assert.equal(await cluster.finish(hashing), await cluster.finish(member.store.hash()));
});

for (const log of ["Raft", "a journal"]) {
  test(`on ${log}, timeToLive() never returns a lease's keys as they are in the middle of an entry that is applied in slices`, async () => {
    const cluster = await (log === "Raft" ? FakeCluster.start(3, options) : new FakeJournalCluster(options).found(3));
    const members = cluster.hosts.map(({ member }) => member!);
    await cluster.finish(Promise.all(members.map((member) => member.published())));
    const member = members.find(({ isLeader }) => isLeader)!;
    member.propose("leaseGrant", LeaseGrantRequest.encode({ id: 1n, ttl: 10 }), ignore);
    await fill(cluster, member, 1n);
    const counts: Promise<unknown>[] = [];
    const countKeys = () => {
      const leases = members.map(({ cluster }) => cluster.leases.timeToLive(1n, { keys: true }));
      counts.push(
        ...leases.map((lease) => lease.then((found) => (found instanceof Error ? found : found?.keys.length))),
      );
    };
    for (const [prefix, left] of [
      ["big/1", 89],
      ["big/2", 78],
      ["big/", 0],
    ] as const) {
      // If a read is confirmed together with the delete entry, the read resumes after the entry's first slice.
      countKeys();
      const range = DeleteRangeRequest.create({ key: text(prefix), rangeEnd: text(`${prefix}~`) });
      member.propose("deleteRange", DeleteRangeRequest.encode(range), ignore);
      await cluster.until(() => member.store.keyCount === left && !member.store.isWriteSuspended);
    }
    for (const count of await cluster.finish(Promise.all(counts)))
      assert.ok([keyCount, 89, 78, 0].includes(count as number), `${count} keys`);
  });
}

test("a member that is killed while it applies an entry in slices has stored no part of the entry, and applies it after the restart", async () => {
  const cluster = await FakeCluster.start(3, options);
  const host = cluster.leader!;
  await fill(cluster, host.member!);
  await beginDelete(cluster, host.member!);
  void host.member!.stateReader.view();
  await cluster.until(() => host.member!.store.keyCount < 10);
  assert.equal(host.member!.stateReader.committed().index < host.member!.appliedIndex, true);
  await cluster.kill(host);
  const member = await cluster.run(host, "existing");
  assert.ok([0, 2, keyCount, keyCount + 1].includes(countOf(member)));
  await assertEqualAfterDelete(cluster);
});

test("a Raft snapshot that is requested while an entry is applied in slices contains all changes of that entry", async () => {
  const cluster = await FakeCluster.start(3, options);
  const member = cluster.leader!.member!;
  const behind = cluster.hosts.find((host) => host !== cluster.leader)!;
  await cluster.kill(behind);
  await fill(cluster, member);
  for (let round = 0; round < 30; round++) {
    member.propose("put", PutRequest.encode(putOf("big/0")), ignore);
    for (let step = 0; step < 20; step++) await cluster.pass(10);
  }
  await beginDelete(cluster, member);
  const { store } = await cluster.run(behind, "existing");
  const reload = store.reload.bind(store);
  const installedCounts: number[] = [];
  store.reload = () => {
    reload();
    installedCounts.push(store.keyCount);
  };
  assert.ok(member.store.isWriteSuspended);
  await assertEqualAfterDelete(cluster);
  assert.deepEqual(installedCounts, [2]);
});

test("journal servers renew leases while an entry is applied in slices, and store a journal position equal to the applied index", async () => {
  const cluster = await new FakeJournalCluster(options).found(3);
  const members = cluster.hosts.map(({ member }) => member!);
  await cluster.finish(Promise.all(members.map((member) => member.published())));
  const first = members[0]!;
  first.propose("leaseGrant", LeaseGrantRequest.encode({ id: 1n, ttl: 10 }), ignore);
  await fill(cluster, first);
  await beginDelete(cluster, first);
  const saving = first.stateReader.view();
  const ttls = await cluster.finish(Promise.all(members.map((member) => member.cluster.leases.renew(1n))));
  assert.deepEqual(ttls, [10, 10, 10]);
  assert.ok(members.every(({ store }) => store.isWriteSuspended));
  await cluster.kill(cluster.hosts[1]!);
  const stopping = members[2]!.stop();
  const view = await cluster.finish(saving);
  assert.equal(readPosition(view)?.index, readAppliedIndex(view));
  await cluster.finish(stopping);
  for (const host of cluster.hosts.slice(1)) await cluster.run(host);
  await assertEqualAfterDelete(cluster);
});

async function assertEqualAfterDelete(cluster: FakeCluster): Promise<void> {
  const members = cluster.hosts.map(({ member }) => member!);
  await cluster.until(() => members.every(({ store }) => store.keyCount === 2 && !store.isWriteSuspended));
  const hashes = await cluster.finish(Promise.all(members.map((member) => hashOf(member))));
  for (const hash of hashes) assert.deepEqual(hash, hashes[0]);
}

async function startWithBackup(snapshotIntervalMs: number) {
  const host = new FakeHost();
  const archive = new MemoryArchive();
  host.backup = () => ({ store: archive.connect(), intervalMs: 100, snapshotIntervalMs, retentionMs: 3_600_000 });
  const member = await host.start(options);
  await host.done((done) => void member.published().then(() => done(), done));
  await fill(host, member);
  await beginDelete(host, member);
  return { host, archive, member };
}

test("each revision before and after an entry applied in slices is restorable, and a restore to a time between slices excludes the entry", async () => {
  const { host, archive, member } = await startWithBackup(200);
  const toTimeMs = host.clock.wallMs();
  await host.until(() => member.backupStatus()!.lastSnapshot?.revision === 5);
  await host.until(() => member.backupStatus()!.lagMs === 0);
  for (const [at, count] of [keyCount, keyCount + 1, 1, 2].entries())
    assert.equal((await archive.restore({ toRevision: at + 2 })).state.store.keyCount, count);
  assert.equal((await archive.restore({ toTimeMs })).state.store.keyCount, keyCount + 1);
  assert.ok((await archive.verify()).comparedCount > 0);
});

test("a graceful shutdown while an entry is applied in slices completes the entry, and backs it up", async () => {
  const { host, archive, member } = await startWithBackup(3_600_000);
  await host.done((done) => void member.stop().then(() => done(), done));
  assert.equal((await archive.restore()).state.store.keyCount, 1);
  const restarted = await host.start(options);
  await host.until(() => countOf(restarted) === 2);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseGrantRequest, PutRequest } from "@etcd-ts/proto";
import { silentLogger } from "../../ports/index.ts";
import { FakeDisk } from "../../ports/testing/index.ts";
import type { Member } from "../member.ts";
import type { RequestDone } from "../requests/proposer.ts";
import { BareHost, countOf, put, text } from "../testing/bare-host.ts";

test("a new member bootstraps a single-member cluster, and serves a put", async () => {
  const host = new BareHost();
  const member = await host.start();
  await put(host, member, "a");
  await host.done((done) => member.linearizableRead(done));
  assert.equal(countOf(member), 1);
  assert.deepEqual(
    member.membership.members.map(({ id, name }) => ({ id, name })),
    [{ id: member.memberId, name: "m1" }],
  );
  await member.stop();
});

test("a graceful shutdown keeps all data and IDs", async () => {
  const host = new BareHost();
  const first = await host.start();
  const { memberId, clusterId } = first;
  for (const key of ["a", "b", "c"]) await put(host, first, key);
  await first.stop();
  const second = await host.start({ initialCluster: "ignored=by a member that was started before" });
  assert.deepEqual([second.memberId, second.clusterId], [memberId, clusterId]);
  assert.deepEqual([countOf(second), second.store.currentRevision], [3, 4]);
  await second.stop();
});

test("a power loss loses no acknowledged write, even if the backend had committed none", async () => {
  const host = new BareHost();
  const first = await host.start();
  for (let i = 0; i < 50; i++) await put(host, first, `key ${i}`);
  host.disk = host.disk.cutPower();
  const second = await host.start();
  await host.done((done) => second.linearizableRead(done));
  assert.deepEqual([countOf(second), second.store.currentRevision], [50, 51]);
  await second.stop();
});

test("a single member acknowledges a put only after the WAL fsync (etcd-io/etcd#14370)", async () => {
  const host = new BareHost();
  let syncMs = 0;
  const { clock, random } = host;
  const delayMs = ({ kind }: { kind: string }) => (kind === "datasync" ? syncMs : 0);
  host.disk = new FakeDisk({ random, clock, delayMs });
  const member = await host.start();
  syncMs = 5000;
  let answers = 0;
  for (const key of ["a", "b"]) {
    const request = PutRequest.encode(PutRequest.create({ key: text(key), value: text(key) }));
    member.propose("put", request, () => answers++);
  }
  await host.pass(4900);
  assert.deepEqual([answers, countOf(member)], [0, 0]);
  await host.pass(200);
  assert.deepEqual([answers, countOf(member)], [2, 2]);
  host.disk = host.disk.cutPower({ delayMs: () => 0 });
  const second = await host.start();
  await host.done((done) => second.linearizableRead(done));
  assert.equal(countOf(second), 2);
  await second.stop();
});

test("old Raft snapshot files are pruned to maxSnapshots after a delay, and a member restarts from the newest with all its data", async () => {
  const host = new BareHost();
  const options = { snapshotCount: 20, snapshotCatchupEntries: 5, maxSnapshots: 2 };
  const first = await host.start(options);
  for (let i = 0; i < 120; i++) await put(host, first, `key ${i % 7}`);
  const files = async () => (await host.disk.readdir("m1.etcd/member/snap")).filter((name) => name.endsWith(".snap"));
  assert.ok((await files()).length >= 5, "no file vanishes during a burst of snapshots, when a copy may be running");
  await host.pass(30_000);
  for (let i = 0; i < 20; i++) await put(host, first, `key ${i % 7}`);
  await host.pass(1_000);
  assert.equal((await files()).length, 2);
  host.disk = host.disk.cutPower();
  const second = await host.start(options);
  await host.done((done) => second.linearizableRead(done));
  assert.deepEqual([countOf(second), second.store.currentRevision], [7, 141]);
  await second.stop();
});

test("a second member waits for the lock of the data directory, logs that once, and then serves the data", async () => {
  const host = new BareHost();
  const first = await host.start();
  await put(host, first, "a");
  const said: string[] = [];
  host.log = { ...silentLogger, warn: (message) => void said.push(message) };
  let second: Member | undefined;
  void host.begin().then((member) => {
    second = member;
  });
  await host.pass(5_000);
  assert.deepEqual([second, said], [undefined, ["waiting for another process that uses the data directory"]]);
  await first.stop();
  await host.until(() => second?.serving === true);
  assert.equal(countOf(second!), 1);
  await second!.stop();
});

test("an expired lease is revoked through the log, with its keys, at one revision", async () => {
  const host = new BareHost();
  const member = await host.start();
  const grant = LeaseGrantRequest.encode(LeaseGrantRequest.create({ id: 5n, ttl: 3 }));
  await host.done((done) => member.propose("leaseGrant", grant, done as RequestDone<"leaseGrant">));
  for (const key of ["a", "b"]) {
    const request = PutRequest.encode(PutRequest.create({ key: text(key), lease: 5n }));
    await host.done((done) => member.propose("put", request, done as RequestDone<"put">));
  }
  const revision = member.store.currentRevision;
  host.clock.advance(2000);
  assert.equal(countOf(member), 2);
  host.clock.advance(3000);
  await host.until(() => countOf(member) === 0);
  assert.equal(member.store.currentRevision, revision + 1);
  assert.equal(member.lessor.exists(5n), false);
  await member.stop();
});

test("a disk that ignores fsync is detected if the store is ahead of the log (etcd-io/etcd#14102)", async () => {
  const host = new BareHost();
  let isLying = false;
  const fault = ({ kind }: { kind: string }) => (isLying && kind === "datasync" ? "skip" : undefined);
  host.disk = new FakeDisk({ random: host.random, fault });
  const member = await host.start();
  isLying = true;
  for (const key of ["a", "b", "c"]) await put(host, member, key);
  const committed = host.store.sizeBytes;
  await host.until(() => host.store.sizeBytes > committed);
  host.disk = host.disk.cutPower({ survival: "none", fault: () => undefined });
  await assert.rejects(host.start(), /log segments are missing/);
});

test("a store that is ahead of the log is refused, because synced writes were lost (etcd-io/etcd#14102)", async () => {
  const host = new BareHost();
  const first = await host.start();
  await put(host, first, "a");
  await first.stop();
  await host.disk.remove("m1.etcd/member/wal");
  await assert.rejects(host.start(), /entries up to 0: log segments are missing/);
});

test("a data directory with a store but no WAL is refused, and no new WAL is created in it", async () => {
  const host = new BareHost();
  const walDir = "/fast/wal";
  const first = await host.start({ walDir });
  await put(host, first, "a");
  await first.stop();
  // The fake backend keeps its content in memory, so create the directory that a real backend would have.
  await host.disk.mkdir("m1.etcd/member/store");
  const refusal = /member\/store belongs to a member whose WAL is not in m1\.etcd\/member\/wal: .*--wal-dir/;
  await assert.rejects(host.start(), refusal);
  assert.equal(await host.disk.stat("m1.etcd/member/wal"), undefined);
  const second = await host.start({ walDir });
  assert.equal(countOf(second), 1);
  await second.stop();
});

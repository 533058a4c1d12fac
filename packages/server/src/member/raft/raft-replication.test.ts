import assert from "node:assert/strict";
import { test } from "node:test";
import { PutRequest } from "@etcd-ts/proto";
import { type Message, MessageType } from "@etcd-ts/raft";
import { RecordedLog } from "../../ports/testing/index.ts";
import { Wal } from "../../storage/wal/index.ts";
import { BareCluster, BareHost, put, trackedPut } from "../testing/index.ts";
import { CatchUps } from "./catch-ups.ts";

test("a single member does not fsync its puts on the event loop, where a hung disk would make it unresponsive", async () => {
  const host = new BareHost();
  const { disk } = host;
  let blockingSyncs = 0;

  const open = disk.open.bind(disk);
  disk.open = async (...args) => {
    const file = await open(...args);
    const datasyncNow = file.datasyncNow.bind(file);
    file.datasyncNow = () => {
      blockingSyncs++;
      datasyncNow();
    };
    return file;
  };

  const member = await host.start({ walTuning: { syncMode: "adaptive" } });
  blockingSyncs = 0;
  for (let count = 0; count < 20; count++) await put(host, member, `key${count}`);

  assert.equal(blockingSyncs, 0);
});

test("in a cluster, an fsync may block the event loop only while there is no lease and no watch", async (t) => {
  const created = t.mock.method(Wal, "create");
  const { hosts } = await BareCluster.start(2);
  const wals = await Promise.all(created.mock.calls.map(({ result }) => result!));
  const blockingCount = () => wals.filter((wal) => wal.mayBlock()).length;
  assert.equal(blockingCount(), 2);

  hosts[0]!.member!.lessor.grant(1n, 60);
  assert.equal(blockingCount(), 1);

  t.mock.method(hosts[1]!.member!.watchHub, "watchedAtMost", () => ({ groups: [], others: 1 }));
  assert.equal(blockingCount(), 0);
});

test("in the sync mode `direct`, even a single member may block its event loop", async (t) => {
  const created = t.mock.method(Wal, "create");
  await new BareHost().start({ walTuning: { syncMode: "direct" } });
  assert.equal((await created.mock.calls[0]!.result!).mayBlock(), true);
});

test("only a single voter campaigns as soon as it starts", async () => {
  for (const count of [1, 2]) {
    const cluster = await BareCluster.start(count, { preVote: false });
    const { term } = cluster.leader!.member!;
    await cluster.pass(200);
    for (const host of cluster.hosts) await cluster.kill(host);
    for (const host of cluster.hosts) await cluster.run(host);

    await cluster.pass(10);
    assert.deepEqual(
      cluster.hosts.map(({ member }) => member!.term - term),
      count === 1 ? [1] : [0, 0],
    );
  }
});

test("a leader whose disk hangs hands over its leadership, unless it is the only voter", async () => {
  for (const [count, warning] of [
    [1, "the only voting member stalled for longer than the election timeout"],
    [3, "leader stalled for longer than the election timeout; transferring leadership"],
  ] as const) {
    const log = new RecordedLog();
    const cluster = await Object.assign(new BareCluster(), { log }).found(count);
    const leader = cluster.leader!;
    leader.isStuck = true;
    trackedPut(leader.member!);
    for (let ms = 0; ms < 1500; ms += 50) await cluster.pass(50);

    assert.deepEqual(
      [log.takeTexts(/stalled for longer/), leader.member!.isLeader],
      [[`warn: ${warning}`], count === 1],
    );
  }
});

test("a read that waits for a failed leader is sent to the next one when it is elected", async (t) => {
  const cluster = await BareCluster.start(3);
  const follower = cluster.hosts.find((host) => host !== cluster.leader)!.member!;
  const resent = t.mock.method(follower.local.counters.readIndexesFailed, "inc");
  await cluster.kill(cluster.leader!);

  assert.equal(await cluster.finish(new Promise((resolve) => follower.linearizableRead(resolve))), undefined);
  assert.equal(resent.mock.callCount(), 1);
});

test("a leader keeps the entries that a stopped follower lacks, beyond the usual tail of its log", async (t) => {
  const cluster = await BareCluster.start(3);
  const leader = cluster.leader!.member!;
  const behind = cluster.hosts.find((host) => host !== cluster.leader)!;
  await cluster.kill(behind);
  const large = PutRequest.encode(PutRequest.create({ key: Uint8Array.of(1), value: new Uint8Array(2 ** 20) }));
  for (let i = 0; i < 10; i++) await cluster.finish(new Promise((resolve) => leader.propose("put", large, resolve)));

  const snapshots = t.mock.method(CatchUps.prototype, "began");
  await cluster.run(behind);
  await cluster.until(() => behind.member!.appliedIndex === leader.appliedIndex);
  assert.equal(snapshots.mock.callCount(), 0);
});

test("after a snapshot, the leader keeps its log for a follower until that follower is close behind", async (t) => {
  const cluster = await BareCluster.start(3, { snapshotCount: 5, snapshotCatchupEntries: 2 });
  const leader = cluster.leader!.member!;
  const behind = cluster.hosts.find((host) => host !== cluster.leader)!;
  const write = async (count: number) => {
    for (let i = 0; i < count; i++) {
      trackedPut(leader);
      await cluster.pass(50);
    }
  };
  await cluster.kill(behind);
  await write(20);

  // From the start of the transfer on, entries no longer reach the follower, and the leader is kept ahead of it.
  const began = t.mock.method(CatchUps.prototype, "began");
  const { memberId } = await cluster.run(behind);
  const carry = cluster.network.carry.bind(cluster.network);
  const isLost = ({ type, to }: Message) => type === MessageType.app && to === memberId && began.mock.callCount() > 0;
  const loss = t.mock.method(cluster.network, "carry", (message: Message) => isLost(message) || carry(message));
  leader.events.snapshotNeeded.subscribe(() => Array.from({ length: 5 }, () => trackedPut(leader)));
  await cluster.until(() => began.mock.callCount() > 0);
  await write(20);
  const catchUps = began.mock.calls[0]!.this as CatchUps;
  assert.equal(catchUps.needsLog, true);

  loss.mock.restore();
  await write(20);
  assert.deepEqual([catchUps.needsLog, began.mock.callCount()], [false, 1]);
});

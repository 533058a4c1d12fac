import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type Message, MessageType } from "@etcd-ts/raft";
import { RecordedLog } from "../../ports/testing/index.ts";
import { CommittedCursor } from "../../storage/wal/index.ts";
import type { MemberOptions } from "../member-options.ts";
import { SnapshotExchange } from "../snapshot/snapshot-exchange.ts";
import { BareCluster, trackedPut } from "../testing/index.ts";
import { worthwhileLogBytes } from "./log-or-snapshot.ts";

const tiny = { snapshotCount: 5, snapshotCatchupEntries: 2, walTuning: { segmentSizeBytes: 1024 } };

/** Returns a cluster in which one member is down, and has missed several segments of the WAL. */
async function withAbsentMember(t: TestContext, options: Partial<MemberOptions> = {}) {
  const log = new RecordedLog();
  const cluster = Object.assign(new BareCluster({ ...tiny, maxWals: 0, catchesUpFromWal: true, ...options }), { log });
  await cluster.found(3);
  const leader = cluster.leader!;
  const behind = cluster.hosts.find((host) => host !== leader)!;
  const id = behind.member!.memberId;
  const snapshots = t.mock.method(SnapshotExchange.prototype, "send").mock;

  const write = async (count: number, pauseMs = 50) => {
    for (let i = 0; i < count; i++) {
      trackedPut(cluster.leader!.member!);
      await cluster.pass(pauseMs);
    }
  };
  const caughtUp = () => cluster.until(() => behind.member!.appliedIndex === cluster.leader?.member?.appliedIndex);
  /** Starts the member, and returns the reasons for its snapshots once it has caught up. */
  const rejoin = async () => {
    await cluster.run(behind);
    await caughtUp();
    const reasons = log.take(/a follower needs a snapshot/).map(([, fields]) => String(fields?.["reason"]));
    assert.equal(snapshots.callCount(), reasons.length);
    return reasons;
  };

  const walDir = `${leader.name}.etcd/member/wal`;
  const segments = async () =>
    (await leader.disk.readdir(walDir)).filter((name) => name.endsWith(".wal")).map((name) => `${walDir}/${name}`);

  /** Drops the appends to the member for which `isLost` holds, until the result is restored. */
  const loseAppends = (isLost: (message: Message) => boolean) => {
    const carry = cluster.network.carry.bind(cluster.network);
    const lossy = (one: Message) => (one.type === MessageType.app && one.to === id && isLost(one)) || carry(one);
    return t.mock.method(cluster.network, "carry", lossy).mock;
  };
  const obstacle = () => leader.member!.cluster.catchUpObstacle?.(id);

  await cluster.kill(behind);
  await write(60);
  return { cluster, leader, behind, log, snapshots, write, caughtUp, rejoin, segments, loseAppends, obstacle };
}

test("a member that returns gets the entries that it missed, also from a leader that has restarted", async (t) => {
  const { cluster, behind, write, rejoin } = await withAbsentMember(t);
  assert.deepEqual(await rejoin(), []);

  await cluster.kill(behind);
  await write(30);
  for (const host of cluster.hosts.filter((one) => one !== behind)) {
    await cluster.kill(host);
    await cluster.run(host);
  }
  assert.deepEqual(await rejoin(), []);
  assert.equal(behind.member!.store.currentRevision, cluster.leader!.member!.store.currentRevision);
});

test("with --snapshot-catchup-entries, it gets a snapshot, as in etcd", async (t) => {
  const { rejoin } = await withAbsentMember(t, { catchesUpFromWal: false });
  assert.deepEqual(await rejoin(), ["it is further behind than --snapshot-catchup-entries"]);
});

test("a member that is down holds back no segment, and then gets a snapshot", async (t) => {
  const { rejoin, segments } = await withAbsentMember(t, { maxWals: 1 });
  assert.ok((await segments()).length <= 2);
  assert.deepEqual(await rejoin(), ["the WAL does not have the entries"]);
});

test("a damaged segment causes a snapshot, and does not stop the leader", async (t) => {
  const { leader, rejoin, segments } = await withAbsentMember(t);
  leader.disk.flip((await segments())[2]!, { position: 0, mask: 1 });

  assert.match((await rejoin()).join(), /^\S+\.wal is corrupt at offset 0$/);
  assert.deepEqual(leader.ends, []);
});

test("a member gets a snapshot if that is clearly cheaper", async (t) => {
  const { rejoin } = await withAbsentMember(t);
  t.mock.method(CommittedCursor.prototype, "unreadBytes", async () => 100e6);
  assert.deepEqual(await rejoin(), ["the store is much smaller than the missed entries"]);
});

test("the number of missed entries counts too", async (t) => {
  const { leader, rejoin } = await withAbsentMember(t);
  const bytesMax = worthwhileLogBytes(leader.member!.state.backend.sizeInUseBytes);
  t.mock.method(CommittedCursor.prototype, "unreadBytes", async () => bytesMax - 10_000);
  assert.deepEqual(await rejoin(), ["the store is much smaller than the missed entries"]);
});

test("a member gets a snapshot if the entries could exceed a quota like the leader's", async (t) => {
  const { rejoin } = await withAbsentMember(t, { quotaBackendBytes: 10e6 });
  t.mock.method(CommittedCursor.prototype, "unreadBytes", async () => 6e6);
  assert.deepEqual(await rejoin(), ["the missed entries could exceed its quota"]);
});

test("a deposed leader's long tail costs a few probes, not one for each entry", async (t) => {
  const { cluster, leader, behind, write, rejoin, snapshots } = await withAbsentMember(t);
  await rejoin();
  const others = cluster.hosts.filter((host) => host !== leader);
  for (const host of others) await cluster.kill(host);
  for (let i = 0; i < 50; i++) trackedPut(leader.member!);
  for (let i = 0; i < 5; i++) await cluster.pass(20);
  await cluster.kill(leader);
  for (const host of others) await cluster.run(host);
  await cluster.until(() => cluster.leader !== undefined);
  await write(80);

  // A new leader begins to probe at the end of its log.
  const second = cluster.leader!;
  await cluster.kill(second);
  await cluster.run(second);
  await cluster.until(() => cluster.leader !== undefined);

  const carried = t.mock.method(cluster.network, "carry").mock;
  await cluster.run(leader);
  await cluster.until(() => leader.member!.appliedIndex === behind.member!.appliedIndex);
  const rejections = carried.calls.filter(({ arguments: [one] }) => one.type === MessageType.appResp && one.reject);
  assert.ok(rejections.length > 1 && rejections.length < 12, `${rejections.length} rejections`);
  assert.equal(snapshots.callCount(), 0);
});

test("a member that catches up gets no more entries while its store has a backlog", async (t) => {
  const raftTuning = { messageBytesMax: 1, inflightMessagesMax: 4 };
  const { cluster, behind, write, caughtUp } = await withAbsentMember(t, { raftTuning });
  const member = await cluster.run(behind);
  const backlog = t.mock.getter(member.local.commitScheduler, "overloaded", () => member.appliedIndex > 20).mock;
  await write(100);
  assert.ok(member.appliedIndex > 20 && member.appliedIndex < 30, `applied ${member.appliedIndex}`);

  backlog.restore();
  await caughtUp();
});

/** Returns a cluster whose returning member has got a snapshot, and since then no entries. */
async function afterSnapshot(t: TestContext) {
  const made = await withAbsentMember(t, { maxWals: 1, catchesUpFromWal: false });
  const loss = made.loseAppends(() => made.snapshots.callCount() > 0);
  const room = t.mock.method(made.leader.disk, "freeBytes", async () => 1e12).mock;

  // Its acknowledgement of the snapshot is late, so the leader's memory no longer has the next entries.
  made.leader.member!.events.snapshotNeeded.subscribe(() => {
    made.behind.fsyncMs = 300;
  });
  await made.cluster.run(made.behind);
  await made.cluster.until(() => made.snapshots.callCount() > 0);
  await made.write(30);
  made.behind.fsyncMs = 0;
  return { ...made, loss, room };
}

test("after a snapshot, the WAL is kept for the follower until it has caught up", async (t) => {
  const { cluster, write, caughtUp, snapshots, segments, loss } = await afterSnapshot(t);
  await write(100);
  assert.ok((await segments()).length > 4);

  loss.restore();
  await caughtUp();
  for (let i = 0; i < 20; i++) await cluster.pass(50);
  assert.equal(snapshots.callCount(), 1);
  assert.ok((await segments()).length <= 2);
});

test("a follower without progress stops holding back segments, and the leader says so until it recovers", async (t) => {
  const { cluster, write, caughtUp, segments, loss, obstacle, log } = await afterSnapshot(t);
  await write(100);
  await cluster.until(() => obstacle() !== undefined);
  assert.match(obstacle()!, /has stopped acknowledging/);
  await write(10);
  assert.ok((await segments()).length <= 2);
  assert.equal(log.take(/a follower cannot catch up/).length, 1);

  loss.restore();
  await caughtUp();
  await cluster.until(() => obstacle() === undefined);
});

test("a follower holds back no segment if the disk is short, or once it has disconnected", async (t) => {
  const { cluster, behind, write, segments, room, obstacle } = await afterSnapshot(t);
  room.mockImplementation(async () => 400e6);
  await write(60);
  assert.ok((await segments()).length <= 2);
  assert.match(obstacle()!, /disk has no room/);

  room.mockImplementation(async () => 1e12);
  await cluster.kill(behind);
  await write(60);
  assert.ok((await segments()).length <= 2);
});

test("the leader reports a follower that makes progress, but falls further behind", async (t) => {
  const raftTuning = { messageBytesMax: 1, inflightMessagesMax: 1 };
  const { cluster, behind, write, loseAppends, obstacle, snapshots } = await withAbsentMember(t, { raftTuning });
  let count = 0;
  loseAppends(({ entries }) => entries.length > 0 && count++ % 4 > 0);
  await cluster.run(behind);
  await write(350, 100);

  assert.match(obstacle()!, /clients write faster/);
  assert.equal(snapshots.callCount(), 0);
});

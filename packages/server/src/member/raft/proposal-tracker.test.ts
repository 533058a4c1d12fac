/** Tests how proposals survive leader changes and lost messages, with complete members on fakes. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { LeaseGrantRequest, LeaseRevokeRequest, Request } from "@etcd-ts/proto";
import { type Message, MessageType } from "@etcd-ts/raft";
import { forwardTypes } from "../../ports/index.ts";
import type { MemberOptions } from "../member-options.ts";
import { BareCluster, type TrackedPut, trackedPut } from "../testing/index.ts";

async function fixture(t: TestContext, options: Partial<MemberOptions> = {}) {
  const cluster = await BareCluster.start(3, options);
  const { network } = cluster;
  const pass = async (ms: number) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 10) await cluster.pass(10);
  };
  await pass(500);

  const leaderHost = cluster.leader!;
  const leader = leaderHost.member!;
  const followers = cluster.hosts.filter((host) => host !== leaderHost).map(({ member }) => member!);
  const follower = followers[0]!;
  const other = followers[1]!;

  const carry = network.carry.bind(network);
  const wire = { sent: [] as Message[], drops: (_message: Message) => false };
  network.carry = (message) => {
    wire.sent.push(message);
    return wire.drops(message) || carry(message);
  };
  const repeats = t.mock.method(follower.local.counters.proposalsRepeated, "inc");

  return {
    cluster,
    leader,
    follower,
    other,
    wire,
    pass,
    forwards: () => wire.sent.filter(isForward),
    killLeader: () => cluster.kill(leaderHost),
    isolateLeader: () => network.partition([[leader.memberId], [follower.memberId, other.memberId]]),
    repeatCount: () => repeats.mock.calls.reduce((sum, call) => sum + (call.arguments[0] ?? 1), 0),
    /**
     * Waits for the put, and for any late copy. Returns its outcome and the number of puts that the cluster has
     * applied.
     */
    resultOf: async (put: TrackedPut) => {
      await cluster.until(() => put.outcome !== undefined);
      await pass(1_000);
      return { outcome: put.outcome?.replace(/.*timed out.*/, "timeout"), applied: other.store.currentRevision - 1 };
    },
  };
}

const isForward = ({ type }: Message) => type === forwardTypes.forward;
const once = { outcome: "ok", applied: 1 };

for (const fault of ["killLeader", "isolateLeader"] as const) {
  test(`a put is applied exactly once, at whatever point ${fault}() interrupts it`, async (t) => {
    const repeatCounts = new Set<number>();
    for (let steps = 0; steps < 7; steps++) {
      const made = await fixture(t);
      const put = trackedPut(made.follower);
      for (let step = 0; step < steps; step++) await made.cluster.pass(1);
      await made[fault]();

      assert.deepEqual(await made.resultOf(put), once, `after ${steps} ms`);
      repeatCounts.add(made.repeatCount());
    }
    assert.deepEqual([...repeatCounts], [1, 0]);
  });
}

test("after the leader crashes, a follower proposes its pending lease grant, lease revocation and v2 write again, in order", async (t) => {
  const { cluster, follower, killLeader } = await fixture(t);
  const errors: unknown[] = [];
  const done = (error: unknown) => void errors.push(error);
  await killLeader();

  follower.propose("leaseGrant", LeaseGrantRequest.encode({ id: 7n, ttl: 60 }), done);
  await cluster.pass(1);
  follower.propose("leaseRevoke", LeaseRevokeRequest.encode({ id: 7n }), done);
  follower.proposeV2(Request.create({ method: "PUT", path: "/1/key", val: "v" }), done);

  await cluster.until(() => errors.length === 3);
  assert.deepEqual(errors, [undefined, undefined, undefined]);
});

test("a deposed leader proposes its clients' requests again, but fails proposals made with proposeWhileLeading()", async (t) => {
  const { cluster, leader, follower, other, isolateLeader, resultOf } = await fixture(t);
  isolateLeader();
  const put = trackedPut(leader);
  const task = new Promise((resolve) => leader.proposeWhileLeading("leaseCheckpoint", new Uint8Array(0), resolve));
  await cluster.until(() => follower.isLeader || other.isLeader);
  cluster.network.heal();

  assert.deepEqual(await resultOf(put), once);
  assert.match(String(await cluster.finish(task)), /leader changed/);
});

test("a forwarded proposal that is lost within a term is sent again, and its late original is ignored", async (t) => {
  const { cluster, follower, wire, forwards, resultOf, repeatCount } = await fixture(t);
  const { term } = follower;
  wire.drops = (message) => isForward(message) && forwards().length === 1;
  const put = trackedPut(follower);
  assert.deepEqual(await resultOf(put), once);

  cluster.network.carry(forwards()[0]!);
  assert.deepEqual(await resultOf(put), once);
  assert.equal(follower.term, term);
  assert.equal(repeatCount(), 1);
});

test("a forwarded proposal is not sent again to a leader that is merely slow", async (t) => {
  const { cluster, follower, forwards, resultOf } = await fixture(t);
  for (const host of cluster.hosts) host.fsyncMs = 500;

  assert.deepEqual(await resultOf(trackedPut(follower)), once);
  assert.equal(forwards().length, 1);
});

test("a late copy of a proposal forwarded in an earlier term is not applied, even if its recipient is the leader again", async (t) => {
  const { cluster, leader, follower, other, forwards, resultOf } = await fixture(t);
  const put = trackedPut(follower);
  await resultOf(put);

  await cluster.finish(leader.cluster.leadership.moveTo(other.memberId));
  cluster.network.carry(forwards()[0]!);
  assert.deepEqual(await resultOf(put), once);

  await cluster.finish(other.cluster.leadership.moveTo(leader.memberId));
  cluster.network.carry(forwards()[0]!);
  assert.deepEqual(await resultOf(put), once);
});

test("a put that is sent during a failing leadership transfer is applied exactly once", async (t) => {
  const { leader, follower, other, wire, resultOf } = await fixture(t);
  wire.drops = ({ type }) => type === MessageType.timeoutNow;
  void leader.cluster.leadership.moveTo(other.memberId);

  assert.deepEqual(await resultOf(trackedPut(follower)), once);
  assert.ok(leader.isLeader);
});

test("a proposal that was forwarded to a Go etcd leader, which cannot detect duplicates, is never repeated", async (t) => {
  const { follower, wire, killLeader, resultOf } = await fixture(t);
  t.mock.method(follower.network, "releaseOf", () => ({ version: "3.7.0", isOurs: false }));
  await killLeader();
  wire.sent.length = 0;

  assert.deepEqual(await resultOf(trackedPut(follower)), { outcome: "timeout", applied: 0 });
  assert.equal(wire.sent.filter(({ type }) => type === MessageType.prop).length, 1);
});

test("a proposal that an installed snapshot may contain is never repeated", async (t) => {
  const made = await fixture(t, { snapshotCount: 5, snapshotCatchupEntries: 1 });
  const { cluster, leader, follower, other, wire, pass } = made;
  wire.drops = ({ type, to }) => type === MessageType.app && to === follower.memberId;
  const put = trackedPut(follower);
  for (let i = 0; i < 20; i++) {
    trackedPut(leader);
    await pass(50);
  }

  wire.drops = () => false;
  await cluster.until(() => follower.appliedIndex === leader.appliedIndex);
  await cluster.finish(leader.cluster.leadership.moveTo(other.memberId));
  assert.equal(put.outcome, undefined);
  assert.deepEqual(await made.resultOf(put), { outcome: "timeout", applied: 21 });
});

for (const loss of ["a leader change", "a lost forward", "a time without a leader"]) {
  test(`an abandoned proposal is not resent after ${loss}`, async (t) => {
    const { cluster, follower, wire, pass, forwards, killLeader, resultOf } = await fixture(t);
    if (loss === "a leader change") await killLeader();
    else if (loss === "a lost forward") wire.drops = (message) => isForward(message) && forwards().length === 1;
    else {
      wire.drops = () => true;
      await cluster.until(() => follower.leaderId === 0n);
    }

    const abandoned = trackedPut(follower);
    const awaited = trackedPut(follower);
    await pass(10);
    abandoned.isAwaited = false;
    await pass(200);
    wire.drops = () => false;

    assert.deepEqual(await resultOf(awaited), once);
    assert.notEqual(abandoned.outcome, "ok");
  });
}

// Tests a member's start, and what happens to its requests and files when it fails or stops.
import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdError, Request } from "@etcd-ts/proto";
import { RecordedLog, type RecordedMetrics } from "../ports/testing/index.ts";
import { Lifecycle } from "./lifecycle.ts";
import type { Member } from "./member.ts";
import { catchUp } from "./requests/catch-up.ts";
import { commitNoOp } from "./requests/no-op.ts";
import { BareCluster, BareHost, put, trackedPut } from "./testing/index.ts";

const stopped = etcdError("stopped");

/** Returns a member whose only peer is gone, with a put and a read that wait for it. */
async function stranded() {
  const cluster = await BareCluster.start(2);
  const host = cluster.leader!;
  await cluster.kill(cluster.hosts.find((other) => other !== host)!);

  const member = host.member!;
  const waiting = { put: trackedPut(member), read: catchUp(member) };
  await cluster.pass(10);
  return { cluster, host, member, ...waiting };
}

test("a failure ends the waiting requests, is reported once, and refuses later requests", async () => {
  const { host, member, put, read } = await stranded();
  const failure = new Error("EIO");
  member.fail(failure);
  member.fail(new Error("later"));

  assert.deepEqual([put.outcome, await read], [stopped.message, stopped]);
  assert.deepEqual([member.failure, member.serving, member.stopping, host.ends], [failure, false, false, ["EIO"]]);
  assert.deepEqual([trackedPut(member).outcome, await catchUp(member)], [stopped.message, stopped]);
  assert.deepEqual(await member.cluster.changes.update(member.memberId, ["http://new:2380"]), stopped);
  await assert.rejects(commitNoOp(member), stopped);
  await assert.rejects(member.published(), failure);
});

test("a shutdown ends the waiting requests", async () => {
  const { cluster, member, put, read } = await stranded();
  await cluster.finish(member.stop());

  assert.deepEqual([put.outcome, await read, member.stopping], [stopped.message, stopped, true]);
  await assert.rejects(member.published(), /the member stopped before it was published/);
});

test("requests without a quorum time out after five seconds and two election timeouts, and are counted", async () => {
  const { cluster, member, put, read } = await stranded();
  const counts = () =>
    ["proposals_failed", "slow_read_indexes"].map(
      (name) => (member.ports.metrics as RecordedMetrics).value(`etcd_server_${name}_total`)!,
    );
  await cluster.pass(6980);
  assert.equal(put.outcome, undefined);

  await cluster.pass(120);
  assert.match(put.outcome ?? "", /timed out/);
  assert.deepEqual([await read, counts().map((count) => count > 0)], [etcdError("timeout"), [true, true]]);
});

test("a failed member logs why, and does not commit its staged writes when it stops", async (t) => {
  const cluster = new BareCluster();
  const log = new RecordedLog();
  cluster.log = log;
  const member = (await cluster.found(1)).leader!.member!;
  const commit = t.mock.method(member.state.backend, "commit");
  const close = t.mock.method(member.state.backend, "close");
  member.fail(new Error("EIO"));
  await cluster.finish(member.stop());

  assert.deepEqual([commit.mock.callCount(), close.mock.callCount()], [0, 1]);
  assert.deepEqual(log.take(/^error/), [["error: member stopped serving", { error: "EIO" }]]);
});

test("a member reports its identity, term, sizes and leader, and runs only once", async () => {
  const host = new BareHost();
  const member: Member = await host.start();
  await put(host, member, "a");
  const { clusterId, memberId, state } = member;

  assert.deepEqual(member.header(7), { clusterId, memberId, revision: 7, raftTerm: 2, leaderId: memberId });
  assert.deepEqual(member.sizes, { sizeBytes: state.backend.sizeBytes, sizeInUseBytes: state.backend.sizeInUseBytes });
  assert.deepEqual([member.isLearner, member.isReadOnly, member.snapshotPrefixes], [false, false, []]);
  assert.throws(() => member.run(), /a member runs once/);
});

test("a lease ID is chosen again if a lease has it", async (t) => {
  const host = new BareHost();
  const member = await host.start();
  const ids = [2n ** 32n, 2n ** 40n, 2n ** 63n + 2n ** 41n];
  member.lessor.grant(2n ** 40n, 10);
  t.mock.method(host.random, "uint64", () => ids.shift());

  assert.equal(member.chooseLeaseId(), 2n ** 41n);
});

test("the only voter of a cluster leads before its first tick", async () => {
  const host = new BareHost();
  await host.start();
  assert.ok(host.clock.nowMs() < 100);
});

test("the v2 index marker is shared before a v2 write only while there are no v2 keys", async (t) => {
  const host = new BareHost();
  const member = await host.start();
  const share = t.mock.method(member.requests, "shareIndexMarker");

  for (const expected of [1, 0]) {
    share.mock.resetCalls();
    await host.done((done) => {
      member.proposeV2(Request.create({ method: "PUT", path: "/1/a" }), done);
      assert.equal(share.mock.callCount(), expected);
    });
  }
});

test("only a member that has not failed hands its leadership over, and commits its store when it stops", async (t) => {
  for (const hasFailed of [false, true]) {
    const member = await new BareHost().start();
    const transfer = t.mock.method(member.cluster.leadership, "transferToSuccessor");
    const commit = t.mock.method(member.state.backend, "commit");
    if (hasFailed) member.lifetime.failure = new Error("EIO");

    await member.stop();

    assert.deepEqual([transfer.mock.callCount(), commit.mock.callCount()], hasFailed ? [0, 0] : [1, 1]);
  }
});

test("a shutdown waits only for an entry that is partly applied, and reports its failure", async () => {
  for (const [isWriteSuspended, isPaused, ends] of [
    [true, true, ["EIO"]],
    [true, false, []],
    [false, true, []],
  ] as const) {
    const cluster = await BareCluster.start(1);
    const host = cluster.leader!;
    const { store, requests, log } = host.member!;
    log.replicatedLog.stop();
    Object.defineProperty(store, "isWriteSuspended", { value: isWriteSuspended });
    Object.defineProperty(requests.applier, "paused", {
      get: () => (isPaused ? Promise.reject(new Error("EIO")) : undefined),
    });

    await cluster.finish(host.member!.stop());

    assert.deepEqual(host.ends, ends);
  }
});

test("a member that has never run can be stopped", async (t) => {
  t.mock.method(Lifecycle.prototype, "run", () => {});
  const member = await new BareHost().begin();

  await member.stop();

  assert.equal(member.stopping, true);
});

test("each tick shares the v2 index marker, but only while there is a leader", async (t) => {
  const host = new BareHost();
  const member = await host.start();
  const share = t.mock.method(member.requests, "shareIndexMarker");

  await host.pass(100);
  assert.equal(share.mock.callCount(), 1);

  Object.defineProperty(member.leader, "id", { value: 0n });
  await host.pass(100);
  assert.equal(share.mock.callCount(), 1);
});

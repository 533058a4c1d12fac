// Tests the connections between the parts of a member.
import assert from "node:assert/strict";
import { test } from "node:test";
import { CompactionRequest } from "@etcd-ts/proto";
import { RaftReplica } from "./raft/raft-replica.ts";
import { catchUp } from "./requests/catch-up.ts";
import { spaceSection } from "./space/space-report.ts";
import { BareCluster, BareHost, put, trackedPut } from "./testing/index.ts";

test("the log learns of the applied index and a pause, and can ask for proposals again", async (t) => {
  const attach = t.mock.method(RaftReplica.prototype, "attach");
  const host = new BareHost();
  const member = await host.start();
  await put(host, member, "a");
  const consumer = attach.mock.calls[0]!.arguments[0];
  assert.equal(consumer.appliedIndex(), member.appliedIndex);

  trackedPut(member);
  const paused = Promise.resolve();
  Object.defineProperty(member.requests.applier, "paused", { value: paused });
  assert.equal(consumer.paused?.(), paused);

  const schedule = t.mock.method(member.requests.proposer, "schedule", () => {});
  consumer.retryProposals?.();
  member.events.backendCommitted.emit();
  member.events.leaderChanged.emit();
  assert.equal(schedule.mock.callCount(), 3);
});

test("a read is released as soon as the log confirms it", async () => {
  const host = new BareHost();
  const member = await host.start();
  await put(host, member, "a");
  const outcomes: unknown[] = [];

  void catchUp(member).then((error) => outcomes.push(error));
  await host.pass(0);

  assert.deepEqual(outcomes, [undefined]);
});

test("a member serves its space report to its peers, and stops when a part reports a failure", async () => {
  const cluster = await BareCluster.start(2);
  const [asking, asked] = cluster.hosts.map(({ member }) => member!);

  const report = await cluster.finish(asking!.reportOf(asked!.memberId, spaceSection));
  assert.deepEqual(report, { state: "reported", value: { isDefragmenting: false, hasRoom: true } });

  asked!.events.failed.emit(new Error("EIO"));
  assert.deepEqual(cluster.hosts[1]!.ends, ["EIO"]);
});

test("only a leader whose cluster is writable compacts automatically, and does not wait for the result", async (t) => {
  for (const [isSelf, isReadOnly, expected] of [
    [true, false, [{ revision: 2, physical: false }]],
    [true, true, []],
    [false, false, []],
  ] as const) {
    const host = new BareHost();
    const member = await host.start({
      autoCompaction: { mode: "revision", retentionRevisions: 1 },
      heartbeatMs: 60_000,
      electionMs: 600_000,
    });
    for (const key of ["a", "b"]) await put(host, member, key);
    Object.defineProperty(member.leader, "isSelf", { value: isSelf });
    Object.defineProperty(member.local.services, "isReadOnly", { value: isReadOnly });
    const propose = t.mock.method(member.requests, "proposeWhileLeading", () => {});

    await host.pass(300_000);

    const requests = propose.mock.calls.filter(({ arguments: [field] }) => field === "compaction");
    assert.deepEqual(
      requests.map(({ arguments: [, raw] }) => ({ ...CompactionRequest.decode(raw!) })),
      expected,
    );
  }
});

test("a member counts as stalled after three election timeouts without progress, but not within a large entry", async () => {
  for (const isWriteSuspended of [false, true]) {
    const host = new BareHost();
    const member = await host.start();
    await host.pass(1_000);
    Object.defineProperty(member.log.replicatedLog, "applyLag", { value: 1 });
    Object.defineProperty(member.store, "isWriteSuspended", { value: isWriteSuspended });

    await host.pass(2_900);
    assert.equal(member.applyMonitor.isStalled, false);

    await host.pass(200);
    assert.equal(member.applyMonitor.isStalled, !isWriteSuspended);
  }
});

test("the history of leaders learns of each election", async (t) => {
  const member = await new BareHost().start();
  const elected = t.mock.method(member.cluster.leaders, "elected");

  member.events.leaderElected.emit();

  assert.equal(elected.mock.callCount(), 1);
});

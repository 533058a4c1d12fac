// Tests what the cluster operations ask of Raft and of the request path, with a scripted Raft core.
import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdError } from "@etcd-ts/proto";
import { ConfChangeType, noBytes } from "@etcd-ts/raft";
import { releaseHeader } from "../../ports/index.ts";
import type { ReadDone } from "../requests/read-queue.ts";
import { drainMicrotasks, trackedPut } from "../testing/index.ts";
import { scriptedCluster } from "../testing/scripted-cluster.ts";
import { responseOf } from "../testing/scripted-peers.ts";
import { ChangeProposals } from "./change-proposals.ts";
import { confirmLeadership } from "./confirm-leadership.ts";

const ours = { version: "3.7.1", isOurs: true };
const goEtcd = { version: "3.5.9", isOurs: false };

test("a follower whose leader is gone forgets it and campaigns early, unless its priority is 0", async () => {
  for (const leaderPriority of [0, 1]) {
    const { host, receiver, leader, take } = await scriptedCluster({ leaderPriority });

    receiver.onGone(2n);
    leader.id = 0n;
    await host.pass(100);

    assert.deepEqual(take(), leaderPriority === 0 ? ["forgetLeader"] : ["forgetLeader", "campaign"]);
  }
});

test("a member without a leader retries the election only if it is a voter and has not stopped", async () => {
  for (const state of ["voter", "removed", "stopped"]) {
    const { host, member, cluster, leader, take } = await scriptedCluster();
    leader.id = 0n;

    cluster.leaderChanged();
    if (state === "removed") member.membership.apply({ type: "remove", id: member.memberId });
    if (state === "stopped") cluster.stop();
    await host.pass(450);

    assert.equal(take().includes("campaign"), state === "voter", state);
  }
});

test("the first election starts early unless the term changes, and by advancing the ticks without pre-vote", async () => {
  for (const [preVote, term, expected] of [
    [true, 2, ["campaign"]],
    [true, 3, []],
    [false, 2, Array(8).fill("advanceTick")],
  ] as const) {
    const { host, leader, take } = await scriptedCluster({ initialElectionTickAdvance: true, preVote });
    leader.id = 0n;

    await host.pass(10);
    leader.term = term;
    await host.pass(100);

    assert.deepEqual(take(), expected);
  }
});

test("a new leader resets its heartbeat monitor, and ends a downgrade that all members have completed", async (t) => {
  const { member, cluster, lead, peers, take } = await scriptedCluster({ version: "3.6.4" });
  const cancel = t.mock.method(cluster.downgrades, "cancel", async () => undefined);
  member.membership.setDowngrade({ enabled: true, targetVersion: "3.6.0" });
  peers.response = { ...responseOf(200, ""), headers: { [releaseHeader]: "3.6.4" } };

  lead();
  cluster.lead();
  await drainMicrotasks();

  assert.deepEqual([take(), cancel.mock.callCount()], [["reset", "request 2 /version", "request 3 /version"], 1]);
});

test("a leader hands over to the voter that the services rank highest", async () => {
  const { cluster, lead, services, take } = await scriptedCluster();
  services.add([{ rankSuccessor: (id) => Number(id) }]);
  lead();

  void cluster.leadership.transferToSuccessor();

  assert.deepEqual(take(), ["transferLeader 3"]);
});

test("a follower takes over from a leader before it proposes its removal, and proposes that again if it is lost", async () => {
  const { host, member, cluster, lead, take } = await scriptedCluster();

  void cluster.changes.remove(2n);
  assert.deepEqual(take(), [`transferLeader ${member.memberId}`]);

  lead();
  await host.pass(50);
  assert.deepEqual(take(), ["proposeConfChange"]);

  cluster.proposeLostChanges();
  await host.pass(0);
  assert.deepEqual(take(), ["proposeConfChange"]);
});

test("a member that learns of its removal from a peer completes that request with the remaining members", async () => {
  const { host, member, cluster, receiver } = await scriptedCluster();
  const remaining = member.membership.members.filter(({ id }) => id !== member.memberId);
  let outcome: unknown;
  void cluster.changes.remove(member.memberId).then((members) => (outcome = members));
  await drainMicrotasks();

  receiver.onRemoved();
  await host.pass(0);

  assert.deepEqual(outcome, remaining);
});

test("after its departure, a removed member fails new requests with each tick", async (t) => {
  const { host, member, receiver, take } = await scriptedCluster();
  receiver.onRemoved();
  await host.pass(1_000);
  t.mock.method(member.log.replicatedLog, "propose", () => "accepted");

  const put = trackedPut(member);
  await host.pass(100);

  assert.deepEqual([take(), put.outcome], [["onRemoved"], etcdError("stopped").message]);
});

test("a removed member ends after a restart, unless that forces a new cluster", async () => {
  for (const forceNewCluster of [false, true]) {
    const { host, member, cluster, take } = await scriptedCluster({ forceNewCluster });
    member.membership.apply({ type: "remove", id: member.memberId });

    cluster.start([]);
    await host.pass(1_000);

    assert.deepEqual(take(), forceNewCluster ? [] : ["onRemoved"]);
  }
});

test("a stopped member proposes no membership change, and a follower reads nothing to confirm leadership", async (t) => {
  const { member, leader } = await scriptedCluster();
  const read = t.mock.method(member.requests, "linearizableRead", (done: ReadDone) => done(undefined));
  assert.deepEqual([await confirmLeadership({ ...member, leader }), read.mock.callCount()], [false, 0]);

  member.lifetime.isStopping = true;
  const proposals = new ChangeProposals(member, { proposeConfChange: () => assert.fail("proposed") } as never);
  const outcome = await proposals.configure({ type: ConfChangeType.removeNode, nodeId: 2n, context: noBytes });
  assert.deepEqual(outcome, etcdError("stopped"));
});

test("a renewal needs only a quorum for a short lease, and otherwise a read and the checkpoint's withdrawal", async (t) => {
  const { member, cluster, lead } = await scriptedCluster();
  const steps: string[] = [];
  for (const barrier of ["confirmQuorum", "linearizableRead"] as const) {
    t.mock.method(member.requests, barrier, (done: ReadDone) => steps.push(barrier) && done(undefined));
  }
  t.mock.method(member.requests, "proposeWhileLeading", (field: string, _: unknown, done: ReadDone) => {
    steps.push(field);
    done(undefined);
  });
  lead();
  member.lessor.grant(1n, 10);

  assert.deepEqual([await cluster.leases.renewHere(1n), steps.splice(0)], [{ ttl: 10 }, ["confirmQuorum"]]);

  member.lessor.checkpoint(1n, 5);
  assert.deepEqual([await cluster.leases.renewHere(1n), steps], [{ ttl: 10 }, ["linearizableRead", "leaseCheckpoint"]]);
});

test("isolation starts from the member's applied index", async () => {
  const { member, cluster } = await scriptedCluster();
  assert.ok(member.appliedIndex < 10, "the scripted log lacks the entries after it");

  assert.equal(cluster.isolation.hasAuthChange(), true);
});

test("a bootstrapping member asks only known Go etcd peers for their revision, and retries its read slowly", async (t) => {
  for (const [initialClusterState, releases, expected] of [
    ["new", [goEtcd, ours], ["read", "read", "request 2 /members/hashkv", "read"]],
    ["new", [ours], ["read", "read", "read"]],
    ["new", [ours, ours], []],
    ["existing", [goEtcd, ours], []],
  ] as const) {
    const { host, member, cluster, peers, take } = await scriptedCluster({ initialClusterState });
    for (const [at, release] of releases.entries()) peers.releases.set(BigInt(at + 2), release);
    const steps: string[] = [];
    t.mock.method(member.requests, "linearizableRead", (done: ReadDone) => {
      done(steps.push(...take(), "read") === 1 ? new Error("no leader") : undefined);
    });

    const checked = cluster.checkBootstrapData();
    await drainMicrotasks();
    await host.pass(99);
    assert.deepEqual(steps, expected.slice(0, 1));

    await Promise.all([checked, host.pass(1)]);
    assert.deepEqual(steps, expected);
  }
});

test("the wait for the cluster version ends when there is one, or when the member stops", async () => {
  for (const end of [{ version: "3.7.0" }, { isStopping: true }]) {
    const { host, member, cluster } = await scriptedCluster();
    const known: { version?: string; isStopping?: boolean } = {};
    Object.defineProperty(member.membership, "clusterVersion", { get: () => known.version });
    Object.defineProperty(member.lifetime, "isStopping", { get: () => known.isStopping === true });
    let isOver = false;
    void cluster.versionDecided().then(() => (isOver = true));

    await host.pass(5);
    assert.equal(isOver, false);

    Object.assign(known, end);
    await host.pass(5);
    assert.equal(isOver, true);
  }
});

test("a change of the witness is proposed to Raft", async () => {
  const { cluster, take } = await scriptedCluster();

  void cluster.witness.remove();

  assert.deepEqual(take(), ["proposeConfChange"]);
});

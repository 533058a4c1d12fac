/**
 * Tests, with complete members on fakes, that a cluster can elect a leader after a power cut during a membership
 * change.
 */
import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { PutRequest } from "@etcd-ts/proto";
import { type Message, MessageType } from "@etcd-ts/raft";
import type { MemberCluster } from "../cluster/member-cluster.ts";
import { BareCluster, type BareClusterHost } from "../testing/bare-cluster.ts";
import { text } from "../testing/bare-host.ts";

async function put(cluster: BareCluster, { member }: BareClusterHost): Promise<Error | undefined> {
  const request = PutRequest.encode(PutRequest.create({ key: text("k") }));
  return cluster.finish(new Promise((resolve) => member!.propose("put", request, resolve)));
}

async function pass(cluster: BareCluster, forMs: number): Promise<void> {
  for (let ms = 0; ms < forMs; ms += 10) await cluster.pass(10);
}

async function started(count: number): Promise<BareCluster> {
  const cluster = await BareCluster.start(count, { strictReconfigCheck: false });
  await cluster.until(() => cluster.leader !== undefined);
  await pass(cluster, 300);
  return cluster;
}

interface Removal {
  readonly removed: "leader" | "follower";
  readonly asked: "survivor" | "removed member";
  /**
   * The number of the survivor's disk operation at which its power is cut. If the removal finishes before that
   * operation, the power is cut after the removal.
   */
  readonly operation: number;
}

/**
 * Removes one of two members, cuts the survivor's power, and checks that the survivor accepts writes after its restart.
 * Returns whether the power cut interrupted the removal.
 */
async function removeWithPowerCut({ removed, asked, operation }: Removal): Promise<boolean> {
  const cluster = await started(2);
  const leaver = cluster.hosts.find((host) => (host === cluster.leader) === (removed === "leader"))!;
  const survivor = cluster.hosts.find((host) => host !== leaver)!;
  const { memberId, membership } = leaver.member!;
  const { changes, leadership } = (asked === "survivor" ? survivor : leaver).member!.cluster as MemberCluster;
  // The leadership transfer before a removal may fail, and Go etcd attempts none, so this test skips the transfer.
  mock.method(leadership, "release", async () => {});
  survivor.disk.cutPowerAt(survivor.disk.operationCount + operation);
  let isAcknowledged = false;
  void changes.remove(memberId).then((outcome) => {
    isAcknowledged = !(outcome instanceof Error);
  });
  for (let ms = 0; ms < 300 && !survivor.disk.isOff; ms++) await cluster.pass(1);
  const wasInterrupted = survivor.disk.isOff;
  cluster.cutPower(survivor, "none");
  await pass(cluster, 1_500);
  const hasLeft = isAcknowledged || membership.isRemoved(memberId) || leaver.ends.length > 0;
  assert.ok(hasLeft || wasInterrupted, "the removal had no effect");
  if (hasLeft) await cluster.kill(leaver);
  const member = await cluster.run(survivor);
  await pass(cluster, 6_000);
  assert.notEqual(member.leaderId, 0n, `no leader after a power cut at operation ${operation}`);
  assert.equal(await put(cluster, survivor), undefined);
  return wasInterrupted;
}

for (const removed of ["follower", "leader"] as const) {
  for (const asked of ["survivor", "removed member"] as const) {
    test(`the remaining member survives a power cut at any point of the ${removed}'s removal, when the request is sent to the ${asked}`, async () => {
      let operation = 1;
      while (await removeWithPowerCut({ removed, asked, operation })) operation++;
      assert.ok(operation > 2, `the removal took ${operation - 1} disk operations`);
    });
  }
}

test("a leader that removes itself serves no read without a write that the survivor has acknowledged", async () => {
  const cluster = await started(2);
  const leader = cluster.leader!.member!;
  const survivor = cluster.hosts.find((host) => host !== cluster.leader)!;
  const { changes, leadership } = leader.cluster as MemberCluster;
  mock.method(leadership, "release", async () => {});

  // The survivor's acknowledgements are lost, so it applies entries that the leader does not know to be committed.
  const carry = cluster.network.carry.bind(cluster.network);
  const loss = mock.method(cluster.network, "carry", (message: Message) => {
    return message.type === MessageType.appResp || carry(message);
  });
  let isWritten = false;
  survivor.member!.propose("put", PutRequest.encode(PutRequest.create({ key: text("k") })), () => {
    isWritten = true;
  });
  await pass(cluster, 50);

  // The survivor still responds to heartbeats while it syncs the removal.
  survivor.fsyncMs = 300;
  void changes.remove(leader.memberId);
  await cluster.until(() => isWritten);
  const acknowledged = survivor.member!.requests.appliedIndex;
  let readIndex: number | undefined;
  leader.linearizableRead((error) => {
    if (error === undefined) readIndex = leader.requests.appliedIndex;
  });
  await pass(cluster, 100);
  loss.mock.restore();
  await cluster.until(() => readIndex !== undefined);

  assert.ok(readIndex! >= acknowledged, `read at index ${readIndex}, after a write at ${acknowledged}`);
});

test("a member that has applied a membership change still has it after a power cut, even if it restarts with no peer running", async () => {
  const cluster = await started(3);
  const { member: leader } = cluster.leader!;
  void leader!.cluster.changes.add({ peerUrls: ["http://m4:2380"], isLearner: true });
  const hasLearner = ({ member }: BareClusterHost) => member?.membership.members.length === 4;
  await cluster.until(() => cluster.hosts.every(hasLearner));
  for (const host of cluster.hosts) cluster.cutPower(host, "none");
  for (const host of cluster.hosts) {
    await cluster.run(host);
    await pass(cluster, 50);
    assert.ok(hasLearner(host), host.name);
    await cluster.kill(host);
  }
});

test("an ordinary write costs each member one fsync, also after a membership change", async () => {
  const cluster = await started(3);
  const leader = cluster.leader!;
  await cluster.finish(leader.member!.cluster.changes.add({ peerUrls: ["http://m4:2380"], isLearner: true }));
  await pass(cluster, 300);
  const syncs = () => cluster.hosts.map(({ disk }) => disk.trace().match(/datasync/g)!.length);
  const before = syncs();
  await put(cluster, leader);
  await pass(cluster, 300);
  assert.deepEqual(
    syncs(),
    before.map((count) => count + 1),
  );
});

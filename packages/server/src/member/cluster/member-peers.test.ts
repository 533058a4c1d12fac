import assert from "node:assert/strict";
import { test } from "node:test";
import { PutRequest, Request, wrapInternalRequest } from "@etcd-ts/proto";
import { EntryType, MessageType, newMessage } from "@etcd-ts/raft";
import { forwardTypes } from "../../ports/index.ts";
import { ProposalTracker } from "../raft/proposal-tracker.ts";
import { SnapshotExchange } from "../snapshot/snapshot-exchange.ts";
import { BareCluster } from "../testing/bare-cluster.ts";
import { text } from "../testing/bare-host.ts";
import { MemberPeers } from "./member-peers.ts";

const strangerId = 0xbadn;

for (const [kind, type] of [
  ["proposal", MessageType.prop],
  ["numbered forward", forwardTypes.forward],
] as const)
  test(`a leader appends a ${kind} from a cluster member, but drops one from a sender that is not in the member list`, async (t) => {
    const starts = t.mock.method(MemberPeers.prototype, "start");
    const cluster = await BareCluster.start(3);
    await cluster.until(() => cluster.leader !== undefined);

    const leader = cluster.leader!.member!;
    const follower = cluster.hosts.find((host) => host !== cluster.leader)!.member!;
    const peers = starts.mock.calls[cluster.hosts.indexOf(cluster.leader!)]!.this as MemberPeers;

    const putFrom = async (from: bigint) => {
      const raw = PutRequest.encode(PutRequest.create({ key: text(`from ${from}`) }));
      const data = wrapInternalRequest({ headerId: from, field: "put", raw });
      const entries = [{ term: 0, index: 0, type: EntryType.normal, data }];
      const numbering = { logTerm: leader.term, vote: from, index: 1, rejectHint: 1, commit: leader.appliedIndex };

      peers.onMessages([{ ...newMessage(type, leader.memberId), ...numbering, from, entries }]);
      await cluster.pass(500);
    };

    await putFrom(strangerId);
    assert.equal(leader.store.keyCount, 0);

    await putFrom(follower.memberId);
    assert.equal(leader.store.keyCount, 1);
  });

for (const [receiver, isOurs, ok, addedCount] of [
  ["Go etcd has received a snapshot", false, true, 1],
  ["a snapshot for Go etcd has failed", false, false, 0],
  ["etcd-ts has received a snapshot", true, true, 0],
] as const)
  test(`a quiet leader appends ${addedCount} entries after ${receiver}`, async (t) => {
    const starts = t.mock.method(MemberPeers.prototype, "start");
    const cluster = await BareCluster.start(3);
    await cluster.until(() => cluster.leader !== undefined);
    await cluster.pass(5_000);

    const follower = cluster.hosts.find((host) => host !== cluster.leader)!.member!;
    const peers = starts.mock.calls[cluster.hosts.indexOf(cluster.leader!)]!.this as MemberPeers;
    const before = { index: follower.appliedIndex, revision: follower.store.currentRevision };

    t.mock.method(SnapshotExchange.prototype, "sent", () => {});
    t.mock.method(cluster.network, "releaseOf", () => ({ version: "3.7.5", isOurs }));
    peers.onSnapshotSent(follower.memberId, ok);
    await cluster.pass(500);

    assert.equal(follower.appliedIndex, before.index + addedCount);
    assert.equal(follower.store.currentRevision, before.revision);
  });

test("a leader does not forward a proposal of its own tasks if it is deposed in the same event loop turn", async (t) => {
  const starts = t.mock.method(MemberPeers.prototype, "start");
  const cluster = await BareCluster.start(3);
  await cluster.until(() => cluster.leader !== undefined);
  await cluster.pass(5_000);

  const leader = cluster.leader!.member!;
  const successor = cluster.hosts.find((host) => host !== cluster.leader)!.member!;
  const peers = starts.mock.calls[cluster.hosts.indexOf(cluster.leader!)]!.this as MemberPeers;
  const submissions = t.mock.method(ProposalTracker.prototype, "propose");

  const heartbeat = newMessage(MessageType.heartbeat, leader.memberId);
  peers.onMessages([{ ...heartbeat, from: successor.memberId, term: leader.term + 1 }]);
  const raw = PutRequest.encode(PutRequest.create({ key: text("stale") }));
  let outcome: Error | undefined;
  leader.proposeWhileLeading("put", raw, (error) => {
    outcome = error;
  });
  let syncOutcome: Error | undefined;
  leader.requests.proposeV2(Request.create({ method: "SYNC" }), (error) => {
    syncOutcome = error;
  });
  await cluster.pass(10);

  assert.match(String(syncOutcome), /leader changed/, "a SYNC that stayed queued would block the proposals behind it");
  assert.equal(submissions.mock.callCount(), 0);
  assert.match(String(outcome), /leader changed/);
});

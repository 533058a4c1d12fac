// Tests where a member sends each message, request and event of its peers.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Entry, type Message, MessageType, newMessage, noBytes } from "@etcd-ts/raft";
import { forwardTypes } from "../../ports/index.ts";
import { v3Entry } from "../testing/log-entries.ts";
import { scriptedCluster } from "../testing/scripted-cluster.ts";
import { memberOf, responseOf } from "../testing/scripted-peers.ts";

const messageOf = (type: Message["type"], from: bigint, entries: Entry[] = []): Message => ({
  ...newMessage(type, 1n),
  from,
  entries,
});

test("a proposal from a stranger is dropped, and the other messages of its batch reach Raft", async () => {
  const { receiver, stepped } = await scriptedCluster();
  const wanted = [messageOf(MessageType.prop, 2n), messageOf(MessageType.heartbeat, 9n)];

  receiver.onMessages([messageOf(MessageType.prop, 9n), ...wanted, messageOf(forwardTypes.forward, 9n)]);

  assert.deepEqual(stepped, wanted);
});

test("while writes are paused, a proposal reaches Raft only if all its entries are exempt", async () => {
  const { receiver, services, stepped } = await scriptedCluster();
  const put = v3Entry("put");
  const exempt = v3Entry("clusterVersionSet");
  const wanted = [messageOf(MessageType.prop, 2n, [exempt]), messageOf(MessageType.app, 2n, [put])];
  services.add([{ writePause: "paused" }]);

  receiver.onMessages([messageOf(MessageType.prop, 2n, [exempt, put]), ...wanted]);

  assert.deepEqual(stepped, wanted);
});

test("a feature's filter drops messages, and learns of peers that are gone", async () => {
  const { cluster, receiver, stepped } = await scriptedCluster();
  const gone: bigint[] = [];
  cluster.filterMessages({ admits: ({ from }) => from === 2n, onGone: (id) => gone.push(id) });

  receiver.onMessages([2n, 3n].map((from) => messageOf(MessageType.heartbeat, from)));
  receiver.onGone(3n);

  assert.deepEqual([stepped, gone], [[messageOf(MessageType.heartbeat, 2n)], [3n]]);
});

test("Raft learns of an unreachable peer, and of the end of a snapshot transfer", async () => {
  const { receiver, take } = await scriptedCluster();

  receiver.onUnreachable(2n);
  receiver.onSnapshotSent(3n, true);

  assert.deepEqual(take(), ["reportUnreachable 2", "sent 3", "reportSnapshot 3"]);
});

test("a request goes to the snapshot sender, or else to the features, or else to the built-in routes", async () => {
  const { cluster, receiver, take } = await scriptedCluster();
  const statusOf = async (method: "GET" | "POST", path: string) =>
    (await receiver.onRequest({ method, path, body: noBytes })).status;
  assert.equal(await statusOf("GET", "/version"), 200);

  cluster.serve(({ path }) => (path === "/version" ? undefined : Promise.resolve(responseOf(299, ""))));

  assert.deepEqual([await statusOf("POST", "/raft/rebuild/2"), take()], [202, ["send"]]);
  assert.deepEqual([await statusOf("GET", "/raft/rebuild/2"), await statusOf("POST", "/feature")], [299, 299]);
  assert.equal(await statusOf("GET", "/version"), 200);
});

test("a peer gets the downgrade state after a linearizable read", async (t) => {
  const { member, receiver } = await scriptedCluster();
  const read = t.mock.method(member.requests, "linearizableRead", (done: () => void) => done());

  const response = receiver.onRequest({ method: "GET", path: "/downgrade/enabled", body: noBytes });

  assert.equal(read.mock.callCount(), 1);
  assert.equal((await response).status, 200);
});

test("a membership change is logged, and connects and disconnects the peers but never the member itself", async () => {
  const { member, cluster, receiver, log, take } = await scriptedCluster();
  const { membership, memberId } = member;
  const follow = (...changes: Parameters<typeof membership.apply>[0][]) => {
    const before = membership.members;
    for (const change of changes) membership.apply(change);
    cluster.follow(before);
    return take();
  };

  const replaced = follow({ type: "remove", id: 3n }, { type: "add", member: memberOf(4n) });
  assert.deepEqual(replaced, ["addPeer 2", "addPeer 4", "removePeer 3"]);
  assert.deepEqual(log.takeTexts(), ["info: added member", "info: removed member"]);
  assert.deepEqual([receiver.isRemoved(2n), receiver.isRemoved(3n)], [false, true]);

  assert.deepEqual(follow({ type: "remove", id: memberId }), ["addPeer 2", "addPeer 4"]);
  assert.deepEqual(log.takeTexts(/^warn/), ["warn: the member has been permanently removed from the cluster"]);
});

test("for one second, a leader takes only the requests of a removed member, and sends it no snapshot", async () => {
  const { host, member, cluster, receiver, lead, stepped, take } = await scriptedCluster();
  const before = member.membership.members;
  lead();
  member.membership.apply({ type: "remove", id: 3n });
  cluster.follow(before);
  const wanted = [messageOf(forwardTypes.forward, 3n), messageOf(MessageType.appResp, 2n)];

  receiver.onMessages([messageOf(MessageType.appResp, 3n), ...wanted]);
  receiver.onUnsupported?.(3n);
  await host.pass(999);
  assert.deepEqual([stepped, receiver.isRemoved(3n), take()], [wanted, false, ["addPeer 2"]]);

  await host.pass(1);
  assert.deepEqual([receiver.isRemoved(3n), take()], [true, ["removePeer 3"]]);
});

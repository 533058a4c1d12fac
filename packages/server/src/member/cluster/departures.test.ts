/** Tests what becomes of the requests of a member that is being removed, with complete members on fakes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Message, MessageType, newMessage } from "@etcd-ts/raft";
import { BareCluster, type TrackedPut, trackedPut } from "../testing/index.ts";
import { departureMs } from "./departures.ts";

async function fixture() {
  const cluster = await BareCluster.start(3, { strictReconfigCheck: false });
  const pass = async (ms: number) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 10) await cluster.pass(10);
  };
  await pass(500);

  const host = cluster.hosts.find((one) => one !== cluster.leader)!;
  const { network } = cluster;
  const carry = network.carry.bind(network);
  const wire = { drops: (_message: Message) => false };
  network.carry = (message) => wire.drops(message) || carry(message);
  return { cluster, host, wire, pass, leader: cluster.leader!.member!, leaver: host.member! };
}

test("a removed member finishes the writes and reads that it accepts before and just after its removal", async () => {
  const { cluster, leader, leaver, pass } = await fixture();
  const removal = leader.cluster.changes.remove(leaver.memberId);
  const puts: TrackedPut[] = [];
  const reads: (Error | undefined)[] = [];
  for (let step = 0; step < 100; step++) {
    puts.push(trackedPut(leaver));
    leaver.requests.linearizableRead((error) => reads.push(error));
    await cluster.pass(2);
  }

  assert.ok(leaver.membership.isRemoved(leaver.memberId));
  await pass(200);
  assert.ok(Array.isArray(await removal));
  assert.deepEqual(new Set(puts.map(({ outcome }) => outcome)), new Set(["ok"]));
  assert.deepEqual(reads, new Array(100).fill(undefined));
  assert.equal(leader.store.currentRevision, 101);
});

test("a member that never applies its removal confirms that request, and fails the others without a timeout", async () => {
  const { cluster, host, leader, leaver, wire, pass } = await fixture();
  let eventCount = 0;
  leaver.events.removed.subscribe(() => eventCount++);
  wire.drops = ({ to, type }) => to === leaver.memberId && type === MessageType.app;

  const removal = leaver.cluster.changes.remove(leaver.memberId);
  const before = trackedPut(leaver);
  assert.deepEqual(await cluster.finish(removal), leader.membership.members);
  await cluster.until(() => host.ends.length > 0);
  assert.equal(before.outcome, "etcdserver: server stopped");

  const after = trackedPut(leaver);
  await pass(2 * leaver.options.heartbeatMs);
  assert.equal(after.outcome, "etcdserver: server stopped");
  assert.equal(eventCount, 1);
});

test("a departing member cannot depose the leader, and its writes are refused once its departure is over", async () => {
  const { cluster, leader, leaver, pass } = await fixture();
  await cluster.finish(leader.cluster.changes.remove(leaver.memberId));
  const { term } = leader;
  cluster.network.carry({ ...newMessage(MessageType.app, leader.memberId), from: leaver.memberId, term: term + 1 });
  await pass(departureMs + 50);
  assert.equal(leader.term, term);

  trackedPut(leaver);
  await pass(500);
  assert.equal(leader.store.currentRevision, 1);
});

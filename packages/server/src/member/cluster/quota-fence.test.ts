import assert from "node:assert/strict";
import { test } from "node:test";
import { type Message, MessageType, newMessage } from "@etcd-ts/raft";
import { type PeerRelease, silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../testing/index.ts";
import { QuotaFence } from "./quota-fence.ts";

/** Member 2 runs this release, 3 an earlier one, 4 Go etcd, and 5 is not identified yet. */
const releases = new Map<bigint, PeerRelease>([
  [2n, { version: "3.7.1", isOurs: true, extensions: ["quota"] }],
  [3n, { version: "3.7.1", isOurs: true }],
  [4n, { version: "3.7.1", isOurs: false }],
]);

function fixture() {
  const member = { memberId: 1n, term: 7, isLeader: true, quotas: { isEmpty: false } };
  const [clock, sent] = [new FakeClock(), [] as Message[]];
  const snapshots = { isSendingTo: () => false, send: (message: Message) => void sent.push(message) };
  const network = { releaseOf: (id: bigint) => releases.get(id) };
  return { member, clock, sent, fence: new QuotaFence({ member, network, snapshots, clock, log: silentLogger }) };
}

test("while a rule exists, only members that are known to enforce it are heard", () => {
  const { member, fence } = fixture();
  const votes = [2n, 3n, 4n, 5n].map((from) => ({ ...newMessage(MessageType.vote, 1n), from }));
  assert.deepEqual(fence.filter(votes), [votes[0]]);
  member.quotas.isEmpty = true;
  assert.deepEqual(fence.filter(votes), votes);
});

test("a paused member is sent a snapshot only by the leader, after the last rule is gone, and not twice in a row", () => {
  const { member, clock, sent, fence } = fixture();
  fence.paused(4n);
  Object.assign(member, { isLeader: false, quotas: { isEmpty: true } });
  fence.paused(4n);
  assert.equal(sent.length, 0);
  member.isLeader = true;
  fence.paused(4n);
  fence.paused(4n);
  assert.deepEqual(sent, [{ ...newMessage(MessageType.snap, 4n), from: 1n, term: 7 }]);
  clock.advance(10_000);
  fence.paused(4n);
  assert.equal(sent.length, 2);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Message, MessageType, newMessage } from "@etcd-ts/raft";
import { ExtensionFence } from "../../member/testing/index.ts";
import { type PeerRelease, silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { type CoreState, Extensions } from "../../state/apply/index.ts";
import { quotaExtension } from "../limits/index.ts";
import { type ReplicaMachine, replicaExtension } from "../replica/index.ts";

/**
 * Map from member ID to release: 2 runs this release, 3 an earlier one, and 4 Go etcd. Member 5 is not identified yet.
 */
const releases = new Map<bigint, PeerRelease>([
  [2n, { version: "3.7.1", isOurs: true, extensions: ["quota", "replica"] }],
  [3n, { version: "3.7.1", isOurs: true }],
  [4n, { version: "3.7.1", isOurs: false }],
]);

function fixture() {
  const leader = { term: 7, isSelf: true };
  const state = { quotas: { isEmpty: false }, replica: { readOnlyRefusal: undefined as Error | undefined } };
  const clock = new FakeClock();
  const sent = [] as Message[];
  const snapshots = { isSendingTo: () => false, send: (message: Message) => void sent.push(message) };
  const network = { releaseOf: (id: bigint) => releases.get(id) };
  const replica = { ...replicaExtension, open: () => state.replica as ReplicaMachine };
  const extensions = new Extensions([replica, quotaExtension], state as unknown as CoreState);
  const fence = new ExtensionFence({ memberId: 1n, leader, extensions, network, snapshots, clock, log: silentLogger });
  return { leader, state, clock, sent, fence };
}

test("while a quota exists, messages are accepted only from members that are known to enforce it", () => {
  const { state, fence } = fixture();
  const votes = [2n, 3n, 4n, 5n].map((from) => ({ ...newMessage(MessageType.vote, 1n), from }));
  assert.deepEqual(fence.filter(votes), [votes[0]]);
  state.quotas.isEmpty = true;
  assert.deepEqual(fence.filter(votes), votes);
});

test("only the leader sends a snapshot to a member that cannot enforce quotas, only once no quota exists, and at most once per 10 s", () => {
  const { leader, state, clock, sent, fence } = fixture();
  fence.paused(4n);
  leader.isSelf = false;
  state.quotas.isEmpty = true;
  fence.paused(4n);
  assert.equal(sent.length, 0);
  leader.isSelf = true;
  fence.paused(4n);
  fence.paused(4n);
  assert.deepEqual(sent, [{ ...newMessage(MessageType.snap, 4n), from: 1n, term: 7 }]);
  clock.advance(10_000);
  fence.paused(4n);
  assert.equal(sent.length, 2);
});

test("a replica ignores members whose release has no replica support, and sends them a snapshot once the replica is promoted", () => {
  const { state, sent, fence } = fixture();
  state.quotas.isEmpty = true;
  state.replica.readOnlyRefusal = new Error("read-only");
  const proposals = [2n, 3n, 4n].map((from) => ({ ...newMessage(MessageType.prop, 1n), from }));
  fence.paused(4n);
  assert.deepEqual([fence.filter(proposals), sent.length], [[proposals[0]], 0]);
  state.replica.readOnlyRefusal = undefined;
  fence.paused(4n);
  assert.deepEqual([fence.filter(proposals), sent.length], [proposals, 1]);
});

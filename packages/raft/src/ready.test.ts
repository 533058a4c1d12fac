// Tests what a Ready contains, and when it must be synced.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryStorage } from "./log/index.ts";
import { appendThread, applyThread, type Message, MessageType, newMessage } from "./message.ts";
import { RawNode } from "./raw-node.ts";
import { entryAt, ScriptedNode, snapshotAt } from "./testing/scripted-node.ts";
import { isEmptyHardState, noBytes } from "./types.ts";

function readyAfter({ raw }: ScriptedNode, type: keyof typeof MessageType, fields: Partial<Message>) {
  raw.step({ ...newMessage(MessageType[type], 1n), from: 2n, term: 1, ...fields });
  assert.ok(raw.hasReady());
  return raw.ready();
}

function emptyNode(): RawNode {
  const random = { below: () => 0 };
  return new RawNode({ id: 1n, electionTick: 10, heartbeatTick: 1, storage: new MemoryStorage(), random });
}

const asyncNode = () => new ScriptedNode({ terms: [1], config: { asyncStorageWrites: true } });

test("a Ready must be synced for a new term, a vote or an entry, but not for a commit index", () => {
  const mustSync = (type: keyof typeof MessageType, fields: Partial<Message>) =>
    readyAfter(new ScriptedNode({ terms: [1] }), type, fields).mustSync;

  assert.equal(mustSync("heartbeat", { term: 2 }), true);
  assert.equal(mustSync("vote", { index: 2, logTerm: 1 }), true);
  assert.equal(mustSync("app", { index: 2, logTerm: 1, entries: [entryAt(3, 1)] }), true);
  assert.equal(mustSync("heartbeat", { commit: 2 }), false);
});

test("a Ready has a hard state and a soft state only if they have changed", () => {
  const node = new ScriptedNode({ terms: [1] });
  const statesAfter = (type: keyof typeof MessageType, fields: Partial<Message>) => {
    const { hardState, softState } = readyAfter(node, type, fields);
    node.raw.advance();
    return [hardState, softState];
  };

  assert.deepEqual(statesAfter("vote", { index: 2, logTerm: 1 }), [{ term: 1, vote: 2n, commit: 1 }, undefined]);
  assert.deepEqual(statesAfter("heartbeat", {}), [undefined, { leader: 2n, role: "follower" }]);
  assert.deepEqual(statesAfter("heartbeat", {}), [undefined, undefined]);
  assert.deepEqual(statesAfter("heartbeat", { commit: 2 }), [{ term: 1, vote: 2n, commit: 2 }, undefined]);
});

test("a new term or a forgotten leader is work, even without a message to send", () => {
  assert.equal(readyAfter(new ScriptedNode(), "appResp", { term: 5 }).hardState?.term, 5);

  const follower = new ScriptedNode();
  follower.receive("heartbeat");
  assert.equal(readyAfter(follower, "forgetLeader", {}).softState?.leader, 0n);
});

test("a hard state is empty only if its term, vote and commit index are all zero", () => {
  const empty = { term: 0, vote: 0n, commit: 0 };
  assert.equal(isEmptyHardState(empty), true);
  for (const one of [{ term: 1 }, { vote: 1n }, { commit: 1 }])
    assert.equal(isEmptyHardState({ ...empty, ...one }), false);
});

test("with asynchronous writes, a vote is sent only as a response of the append that stores it", () => {
  const { messages } = readyAfter(asyncNode(), "vote", { term: 2, index: 2, logTerm: 1 });

  const [{ to, from, term, vote, commit, responses }] = messages as [Message];
  assert.equal(messages.length, 1);
  assert.deepEqual([to, from, term, vote, commit], [appendThread, 1n, 2, 2n, 1]);
  assert.deepEqual(
    responses.map(({ type }) => type),
    [MessageType.voteResp],
  );
});

test("with asynchronous writes, an entry is applied only after its append has completed", () => {
  const node = asyncNode();
  const first = readyAfter(node, "app", { index: 2, logTerm: 1, entries: [entryAt(3, 1)], commit: 3 });
  assert.deepEqual(first.committedEntries, [entryAt(2, 1)]);
  assert.equal(node.raw.hasReady(), false);

  node.storage.append(first.entries);
  node.raw.step(first.messages[0]!.responses.at(-1)!);
  assert.deepEqual(
    node.raw.ready().messages.map(({ to, entries }) => ({ to, entries })),
    [{ to: applyThread, entries: [entryAt(3, 1)] }],
  );
  assert.throws(() => node.raw.advance(), /advance called with asynchronous storage writes/);
});

test("an append that completes after a change of term counts for its snapshot, but not for its entries", () => {
  const node = asyncNode();
  node.raw.step({ ...newMessage(MessageType.snap, 1n), from: 2n, term: 1, snapshot: snapshotAt(5, 1) });
  const stored = readyAfter(node, "app", { index: 5, logTerm: 1, entries: [entryAt(6, 1)], commit: 6 });
  const later = readyAfter(node, "heartbeat", { from: 3n, term: 2 });

  node.storage.applySnapshot(stored.snapshot!);
  node.storage.append(stored.entries);
  node.raw.step(stored.messages[0]!.responses.at(-1)!);
  assert.equal(node.status.applied, 5);
  assert.equal(node.raw.hasReady(), false);

  node.raw.step(later.messages.at(-1)!.responses.at(-1)!);
  assert.deepEqual(node.raw.ready().committedEntries, [entryAt(6, 1)]);
});

test("a node on empty storage has no work, and its bootstrap is synced as term 1", () => {
  const node = emptyNode();
  assert.equal(node.hasReady(), false);

  node.bootstrap([1n, 2n].map((id) => ({ id, context: noBytes })));
  const { hardState, mustSync, entries } = node.ready();
  assert.deepEqual([hardState, mustSync], [{ term: 1, vote: 0n, commit: 2 }, true]);
  assert.deepEqual(
    entries.map(({ index }) => index),
    [1, 2],
  );
});

test("bootstrap() needs a member and an empty log", () => {
  const peers = [{ id: 1n, context: noBytes }];
  assert.throws(() => emptyNode().bootstrap([]), { name: "RaftInvariantError", message: /at least one member/ });
  assert.throws(() => new ScriptedNode().raw.bootstrap(peers), /a log that ends at 1 cannot be bootstrapped/);
});

test("a restarted node applies only the entries after `applied`, and refuses a commit index beyond its log", () => {
  const node = new ScriptedNode({ terms: [1, 1], commit: 3, config: { applied: 2 } });
  assert.deepEqual(node.applied, [entryAt(3, 1)]);

  assert.equal(new ScriptedNode({ commit: 0 }).status.commit, 1);
  assert.throws(() => new ScriptedNode({ commit: 2 }), /stored commit 2 lies beyond the last index 1/);
});

test("the status has a copy of the membership, and progress only on the leader", () => {
  const members = { voters: [1n, 2n], learners: [4n], votersOutgoing: [1n, 3n], learnersNext: [3n], autoLeave: true };
  const node = new ScriptedNode({ members });
  node.status.confState.voters.pop();

  assert.deepEqual(node.status.confState, members);
  assert.equal(node.status.progress.size, 0);
});

test("a forgotten leader and a new term are each work on their own", () => {
  const node = new ScriptedNode();
  node.receive("heartbeat");
  node.raw.forgetLeader();
  assert.equal(node.raw.hasReady(), true);

  node.drain();
  assert.deepEqual(readyAfter(node, "heartbeatResp", { term: 2 }).hardState, { term: 2, vote: 0n, commit: 1 });
});

test("a change of role is reported even if the leader stays unknown", () => {
  const node = new ScriptedNode({ config: { preVote: true } });
  node.raw.campaign();
  assert.deepEqual(node.raw.ready().softState, { leader: 0n, role: "pre-candidate" });
  node.raw.advance();

  node.receive("preVoteResp", { reject: true });
  assert.equal(readyAfter(node, "preVoteResp", { from: 3n, reject: true }).softState?.role, "follower");
});

test("a commit index is stored even if there is nothing to apply and nobody to tell", () => {
  const node = ScriptedNode.leading({ members: { voters: [1n] } });
  node.raw.limitCommit(2);
  node.act((raw) => raw.propose(noBytes));

  assert.deepEqual([node.storage.initialState().hardState.commit, node.status.applied], [3, 2]);
});

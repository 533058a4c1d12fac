import assert from "node:assert/strict";
import { test } from "node:test";
import type { RaftConfig } from "../config.ts";
import { entryAt, routes, ScriptedNode, snapshotAt } from "../testing/scripted-node.ts";

const data = Uint8Array.of(7);

/**
 * Returns a follower of node 2 in term 3. Its entries 2 to 5 have the terms 1, 2, 2 and 3, and entry 3 is committed.
 */
function following(config: Partial<RaftConfig> = {}): ScriptedNode {
  const node = new ScriptedNode({ terms: [1, 2, 2, 3], commit: 3, config });
  node.receive("heartbeat");
  return node;
}

test("a follower forwards proposals, reads and transfers to its leader, and drops them without one", () => {
  const request = (node: ScriptedNode) =>
    node.act((raw) => {
      raw.propose(data);
      raw.readIndex(data);
      raw.transferLeader(3n);
    });

  const sent = request(following());
  assert.deepEqual(routes(sent), ["prop to 2", "readIndex to 2", "transferLeader to 2"]);
  assert.deepEqual(
    sent.map(({ from, term }) => `from ${from}, term ${term}`),
    ["from 1, term 0", "from 1, term 0", "from 3, term 3"],
  );
  assert.deepEqual(request(new ScriptedNode()), []);
});

test("propose() reports a proposal as dropped on a candidate, and on a follower that must not forward it", () => {
  assert.equal(following().raw.propose(data), "accepted");
  assert.equal(following({ disableProposalForwarding: true }).raw.propose(data), "dropped");

  const candidate = following();
  candidate.raw.campaign();
  assert.equal(candidate.raw.propose(data), "dropped");
  assert.equal(candidate.raw.proposeBatch([]), "accepted");
});

test("a follower adds its term only to its own reads, and only if it is configured to", () => {
  const telling = following({ forwardsTermWithReads: true });
  assert.equal(telling.act((raw) => raw.readIndex(data))[0]?.logTerm, 3);
  assert.equal(telling.receive("readIndex", { from: 3n, term: 0 })[0]?.logTerm, 0);
  assert.equal(following().act((raw) => raw.readIndex(data))[0]?.logTerm, 0);
});

test("a read response counts only if it has exactly one context", () => {
  const node = following();
  const entry = { ...entryAt(0, 0), data };
  for (const entries of [[], [entry], [entry, entry]]) node.receive("readIndexResp", { index: 4, entries });

  assert.deepEqual(node.reads, [{ index: 4, context: data }]);
});

test("an append below the commit index changes nothing, and is answered with the commit index", () => {
  const node = following();
  const [response] = node.receive("app", { index: 1, logTerm: 1, entries: [entryAt(2, 1)], commit: 5 });

  assert.deepEqual([response?.index, response?.reject, node.status.commit], [3, false, 3]);
});

test("a rejection names the last entry whose term is at most that of the append", () => {
  const hintFor = (index: number, logTerm: number) => {
    const [response] = following().receive("app", { index, logTerm, term: 4 });
    assert.deepEqual([response?.reject, response?.index], [true, index]);
    return [response?.rejectHint, response?.logTerm];
  };

  assert.deepEqual(hintFor(9, 4), [5, 3]);
  assert.deepEqual(hintFor(5, 2), [4, 2]);
  assert.deepEqual(hintFor(4, 3), [4, 2]);
});

test("a follower stops if its leader contradicts a committed entry", () => {
  const message = "the leader's entry 3 has term 1, but the committed entry 3 has term 2";
  const diverged = { name: "LogMismatchError", kind: "diverged", message };
  const entries = [entryAt(2, 1), entryAt(3, 1), entryAt(4, 3)];

  assert.throws(() => following().receive("app", { index: 3, logTerm: 1 }), diverged);
  assert.throws(() => following().receive("app", { index: 1, logTerm: 1, entries }), diverged);
  assert.throws(() => following().receive("snap", { snapshot: snapshotAt(3, 1) }), diverged);
});

test("a follower stops if its leader counts on entries that it does not have", () => {
  const message = "commit 6 lies beyond the last index 5: entries were lost";
  assert.throws(() => following().receive("heartbeat", { commit: 6 }), { kind: "lost", message });
});

test("of two leaders in one term, the followers of the lower ID ignore the other, and those of the higher ID stop", () => {
  for (const type of ["app", "heartbeat", "snap"] as const) {
    const ofLower = following();
    assert.deepEqual(ofLower.receive(type, { from: 3n }), []);
    assert.equal(ofLower.status.leader, 2n);

    const ofHigher = new ScriptedNode();
    ofHigher.receive("heartbeat", { from: 3n });
    assert.throws(() => ofHigher.receive(type), { kind: "diverged", message: "term 1 has two leaders, 3 and 2" });
  }
});

test("a snapshot replaces the log and the membership if it lists the node in any role", () => {
  const others = [2n, 3n];
  for (const members of [{}, { voters: others, learners: [1n] }, { voters: others, votersOutgoing: [1n, 2n] }]) {
    const node = following();
    const snapshot = snapshotAt(5, 2, members);

    assert.equal(node.receive("snap", { snapshot })[0]?.index, 5);
    assert.deepEqual([node.storage.firstIndex(), node.status.applied], [6, 5]);
    assert.deepEqual(node.status.confState, snapshot.metadata.confState);
    assert.equal(node.logged.at(-1), "info: 1 restored snapshot at index 5, term 2");
  }
});

test("a snapshot that is missing, old or of another group is answered with the commit index", () => {
  const node = following();
  for (const snapshot of [undefined, snapshotAt(3, 2), snapshotAt(9, 3, { voters: [2n, 3n] })]) {
    assert.equal(node.receive("snap", { snapshot })[0]?.index, 3);
    assert.equal(node.storage.firstIndex(), 2);
  }
  assert.equal(node.logged.at(-1), "warn: 1 was sent a snapshot at 9 whose membership does not include it");
});

test("a snapshot of entries that the log has only commits them", () => {
  const node = following();
  assert.equal(node.receive("snap", { snapshot: snapshotAt(4, 2) })[0]?.index, 4);
  assert.deepEqual([node.storage.firstIndex(), node.storage.lastIndex(), node.status.commit], [2, 5, 4]);
});

test("an outdated leader learns the new term only if pre-vote or the quorum check could keep this node out", () => {
  const responses = (config: Partial<RaftConfig>) => {
    const node = following(config);
    const sent = (["app", "heartbeat", "vote", "snap"] as const).flatMap((type) => node.receive(type, { term: 2 }));
    assert.ok(sent.every(({ term }) => term === 3));
    return routes(sent);
  };

  assert.deepEqual(responses({}), []);
  assert.deepEqual(responses({ preVote: true }), ["appResp to 2", "appResp to 2"]);
  assert.deepEqual(responses({ checkQuorum: true }), ["appResp to 2", "appResp to 2"]);
});

test("a follower without a logger refuses the snapshot of another group too", () => {
  const snapshot = snapshotAt(9, 3, { voters: [2n, 3n] });
  assert.equal(following({ logger: undefined }).receive("snap", { snapshot })[0]?.index, 3);
});

test("a snapshot from before the start of the log changes nothing", () => {
  const node = following();
  node.storage.compact(3);

  assert.equal(node.receive("snap", { snapshot: snapshotAt(2, 1) })[0]?.index, 3);
  assert.deepEqual([node.storage.lastIndex(), node.status.commit], [5, 3]);
});

test("a snapshot of an outdated leader, or one from before this node joined, is ignored without a warning", () => {
  const node = following();
  node.logged.length = 0;
  node.receive("snap", { term: 2, snapshot: snapshotAt(5, 2) });
  node.receive("snap", { snapshot: snapshotAt(3, 2, { voters: [2n, 3n] }) });

  assert.deepEqual([node.status.commit, node.status.applied, node.logged], [3, 3, []]);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { maxUnconfirmedReads } from "../read-only.ts";
import { changeOf, entryAt, routes, ScriptedNode } from "../testing/scripted-node.ts";

const context = Uint8Array.of(7);
const entries = [{ ...entryAt(0, 0), data: context }];
const read = (node: ScriptedNode) => node.act((raw) => raw.readIndex(context));
const five = { voters: [1n, 2n, 3n, 4n, 5n] };

test("a read gets the commit index of its arrival, once a majority has echoed a heartbeat that was sent after it", () => {
  const node = ScriptedNode.leading({ members: { ...five, learners: [6n] } });
  const [first] = read(node);
  node.act((raw) => raw.propose(context));
  for (const from of [2n, 3n]) node.acknowledge(from);
  const [second] = read(node);

  for (const from of [2n, 2n, 6n]) node.receive("heartbeatResp", { from, context: second!.context });
  node.receive("heartbeatResp", { from: 3n });
  assert.deepEqual(node.reads.length, 0);

  node.receive("heartbeatResp", { from: 3n, context: first!.context });
  assert.deepEqual(node.reads, [{ index: 2, context }]);
  node.receive("heartbeatResp", { from: 4n, context: second!.context });
  assert.deepEqual(node.reads.at(-1), { index: 3, context });
});

test("a new leader starts its reads only when it has committed an entry of its term", () => {
  const node = new ScriptedNode({ terms: [1], config: { readOnlyOption: "lease-based", checkQuorum: true } });
  node.win();
  assert.deepEqual(read(node), []);
  node.acknowledge(2n, 2);
  assert.equal(node.reads.length, 0);

  node.acknowledge(2n, 3);
  node.act((raw) => raw.propose(context));
  node.acknowledge(2n);
  assert.deepEqual(node.reads, [{ index: 3, context }]);
});

test("a leader forgets its waiting reads when it is deposed", () => {
  const node = new ScriptedNode({ config: { readOnlyOption: "lease-based", checkQuorum: true } });
  node.win();
  read(node);
  node.receive("heartbeat", { term: 3 });

  node.win();
  node.acknowledge(2n);
  assert.deepEqual([node.status.commit, node.reads], [3, []]);
});

test("a follower's read is answered to that follower, and a malformed one is ignored", () => {
  const node = ScriptedNode.leading();
  assert.deepEqual(node.receive("readIndex", { term: 0 }), []);

  const [heartbeat] = node.receive("readIndex", { term: 0, entries });
  const sent = node.receive("heartbeatResp", { from: 3n, context: heartbeat!.context });
  assert.deepEqual([routes(sent), sent[0]?.index, sent[0]?.entries], [["readIndexResp to 2"], 2, entries]);
  assert.deepEqual(node.reads, []);
});

test("a read needs no heartbeats only if it has the leader's term, and its sender and the leader are a majority", () => {
  const responseTo = (node: ScriptedNode, from: bigint, logTerm: number) =>
    routes(node.receive("readIndex", { from, term: 0, logTerm, entries }))[0];

  assert.equal(responseTo(ScriptedNode.leading(), 2n, 2), "readIndexResp to 2");
  assert.equal(responseTo(ScriptedNode.leading(), 2n, 1), "heartbeat to 2");
  assert.equal(responseTo(ScriptedNode.leading({ members: five }), 2n, 2), "heartbeat to 2");
  assert.equal(responseTo(ScriptedNode.leading({ members: { learners: [4n] } }), 4n, 2), "heartbeat to 2");
});

test("a leader that is not the only voter of every set cannot confirm a read alone", () => {
  const removed = ScriptedNode.leading({ members: { voters: [1n, 2n] } });
  removed.raw.applyConfChange(changeOf("removeNode", 1n));
  const joint = ScriptedNode.leading({ members: { voters: [1n], votersOutgoing: [1n, 2n] } });

  for (const node of [removed, joint]) assert.deepEqual([routes(read(node)), node.reads], [["heartbeat to 2"], []]);
});

test("a smaller quorum confirms the reads that were waiting", () => {
  const node = ScriptedNode.leading({ members: { voters: [1n, 2n] } });
  read(node);
  node.act((raw) => raw.applyConfChange(changeOf("removeNode", 2n)));

  assert.deepEqual(node.reads, [{ index: 2, context }]);
});

test("a read that names the leader as its sender is answered locally", () => {
  const node = ScriptedNode.leading({ members: { voters: [1n] } });
  assert.deepEqual(node.receive("readIndex", { from: 1n, term: 0, entries }), []);
  assert.deepEqual(node.reads, [{ index: 2, context }]);
});

test("a read of an earlier term is never confirmed, and its heartbeat response does not count in a later term", () => {
  const node = ScriptedNode.leading({ members: five });
  node.receive("heartbeatResp", { context: read(node)[0]!.context });
  node.receive("heartbeat", { term: 3 });
  node.win();
  for (const from of [2n, 3n]) node.acknowledge(from);

  const [heartbeat] = read(node);
  node.receive("heartbeatResp", { from: 3n, context: heartbeat!.context });
  assert.equal(node.reads.length, 0);
  node.receive("heartbeatResp", { from: 4n, context: heartbeat!.context });
  assert.deepEqual(node.reads, [{ index: 3, context }]);
});

test("the number of reads that wait for the first commit of a term is bounded", () => {
  const node = new ScriptedNode({ config: { readOnlyOption: "lease-based", checkQuorum: true } });
  node.win();
  for (let i = 0; i <= maxUnconfirmedReads; i++) node.raw.readIndex(context);

  node.acknowledge(2n);
  assert.equal(node.reads.length, maxUnconfirmedReads);
});

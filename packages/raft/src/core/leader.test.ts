// Tests a leader's replication, timers and leadership transfers.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Message, MessageType, newMessage } from "../message.ts";
import { changeOf, routes, ScriptedNode, snapshotAt } from "../testing/scripted-node.ts";
import { noBytes } from "../types.ts";

const propose = (node: ScriptedNode, sizeBytes = 1) => node.act((raw) => raw.propose(new Uint8Array(sizeBytes)));
const progressOf = (node: ScriptedNode, id: bigint) => node.status.progress.get(id)!;

/** Describes appends, such as `to 2: [3,4] after 2, commit 2`. */
function appends(sent: readonly Message[]): string[] {
  return sent.map(
    ({ to, index, entries, commit }) =>
      `to ${to}: [${entries.map((one) => one.index)}] after ${index}, commit ${commit}`,
  );
}

/** Returns a leader whose log is compacted up to its last entry, 3. Node 3 has not responded in this term. */
function compacted(): ScriptedNode {
  const node = new ScriptedNode({ terms: [1] });
  node.win();
  node.acknowledge(2n);
  node.storage.createSnapshot(3, { data: noBytes });
  node.storage.compact(3);
  return node;
}

test("a leader sends heartbeats at its interval, with a commit index that the follower is known to have", () => {
  const node = ScriptedNode.leading({ config: { heartbeatTick: 3 } });
  propose(node);
  node.acknowledge(2n);

  const commits = Array.from({ length: 6 }, () => node.tick().map(({ commit }) => commit));
  assert.deepEqual(commits, [[], [], [3, 2], [], [], [3, 2]]);
});

test("a leader checks for a quorum once per election timeout, and any response since the last check counts", () => {
  const node = ScriptedNode.leading({ config: { checkQuorum: true } });
  for (const type of ["heartbeatResp", "appResp"] as const) {
    node.tick(10);
    node.receive(type);
  }

  node.tick(19);
  assert.equal(node.status.role, "leader");
  assert.deepEqual([node.tick(), node.status.role], [[], "follower"]);
});

test("a commit is announced to all followers once, and a repeated acknowledgement causes nothing", () => {
  const node = ScriptedNode.leading();
  assert.deepEqual(appends(propose(node)), ["to 2: [3] after 2, commit 2", "to 3: [3] after 2, commit 2"]);
  assert.deepEqual(appends(node.acknowledge(2n)), ["to 2: [] after 3, commit 3", "to 3: [] after 3, commit 3"]);

  assert.deepEqual([...node.acknowledge(3n), ...node.acknowledge(3n), ...node.receive("heartbeatResp")], []);
});

test("a follower that was paused during a commit learns the commit index with its next acknowledgement", () => {
  const node = new ScriptedNode();
  node.win();
  assert.deepEqual(appends(node.acknowledge(2n)), ["to 2: [] after 2, commit 2"]);
  assert.deepEqual(appends(node.acknowledge(3n)), ["to 3: [] after 2, commit 2"]);
});

test("a full window stops appends, a heartbeat response probes it, and an acknowledgement refills it", () => {
  const node = ScriptedNode.leading({
    members: { voters: [1n, 2n] },
    config: { maxInflightMsgs: 2, maxSizePerMsg: 0 },
  });
  assert.deepEqual(
    Array.from({ length: 5 }, () => propose(node).length),
    [1, 1, 0, 0, 0],
  );

  assert.deepEqual(appends(node.receive("heartbeatResp")), ["to 2: [] after 4, commit 2"]);
  assert.deepEqual(appends(node.acknowledge(2n, 4)), ["to 2: [5] after 4, commit 4", "to 2: [6] after 5, commit 4"]);
});

test("after a rejection, a leader skips its entries whose term is higher than the follower's hint", () => {
  const probeAfter = (logTerm: number) => {
    const node = new ScriptedNode({ terms: [1, 3, 3, 3] });
    node.win();
    assert.deepEqual(node.receive("appResp", { reject: true, index: 4, rejectHint: 3 }), []);
    return node.receive("appResp", { reject: true, index: 5, rejectHint: 4, logTerm })[0]?.index;
  };

  assert.deepEqual([probeAfter(2), probeAfter(3), probeAfter(0)], [2, 4, 4]);
});

test("a lost append makes the leader probe from the follower's match index", () => {
  const node = ScriptedNode.leading();
  propose(node);
  propose(node);

  assert.deepEqual(appends(node.receive("appResp", { reject: true, index: 3 })), ["to 2: [3,4] after 2, commit 2"]);
  assert.equal(progressOf(node, 2n).state, "probe");
});

test("an unreachable follower is probed, even if it lacks nothing, until it acknowledges", () => {
  const node = ScriptedNode.leading();
  node.raw.reportUnreachable(2n);
  node.raw.reportUnreachable(9n);
  assert.equal(progressOf(node, 2n).state, "probe");

  assert.deepEqual(appends(node.receive("heartbeatResp")), ["to 2: [] after 2, commit 2"]);
  node.acknowledge(2n);
  assert.equal(progressOf(node, 2n).state, "replicate");
});

test("a follower that needs compacted entries gets a snapshot, and nothing follows it until its result is known", () => {
  const node = compacted();
  const [snap] = node.receive("heartbeatResp", { from: 3n });
  assert.equal(snap?.snapshot?.metadata.index, 3);
  assert.equal(node.logged.at(-1), "debug: 1 sent snapshot 3 to 3");

  node.raw.reportUnreachable(3n);
  assert.deepEqual([...routes(propose(node)), ...node.receive("heartbeatResp", { from: 3n })], ["app to 2"]);
});

test("a follower that has been silent since the last quorum check gets no snapshot", () => {
  const node = ScriptedNode.leading({ config: { checkQuorum: true } });
  propose(node);
  node.acknowledge(2n);
  node.storage.createSnapshot(3, { data: noBytes });
  node.storage.compact(3);
  node.tick(10);

  node.raw.reportUnreachable(3n);
  assert.deepEqual(routes(propose(node)), ["app to 2"]);
});

test("a delivered snapshot is followed by entries, and a failed one by another snapshot", () => {
  const after = (ok: boolean) => {
    const node = compacted();
    node.receive("heartbeatResp", { from: 3n });
    for (const id of [2n, 3n, 9n]) node.raw.reportSnapshot(id, ok);

    assert.deepEqual([progressOf(node, 2n).state, progressOf(node, 3n).paused], ["replicate", true]);
    return routes(node.receive("heartbeatResp", { from: 3n }));
  };

  assert.deepEqual([after(true), after(false)], [["app to 3"], ["snap to 3"]]);
});

test("a pending snapshot ends with the first acknowledgement from which the log can continue", () => {
  const node = compacted();
  node.receive("heartbeatResp", { from: 3n });

  node.acknowledge(3n, 2);
  assert.equal(progressOf(node, 3n).state, "snapshot");
  node.acknowledge(3n, 3);
  assert.equal(progressOf(node, 3n).state, "replicate");
});

test("a snapshot that is not ready is sent later, and one that is missing is fatal", (t) => {
  const node = compacted();
  const snapshot = t.mock.method(node.storage, "snapshot", () => "snapshot-temporarily-unavailable");
  assert.deepEqual(node.receive("heartbeatResp", { from: 3n }), []);

  snapshot.mock.mockImplementation(() => "unavailable");
  assert.throws(() => node.receive("heartbeatResp", { from: 3n }), /snapshot for 3 is unavailable/);
});

test("limitCommit() holds back applying and announcing, but not the commit index that is stored", () => {
  const node = ScriptedNode.leading();
  const limit = (index: number | undefined) => node.act((raw) => raw.limitCommit(index)).map(({ commit }) => commit);
  assert.deepEqual(limit(2), []);

  propose(node);
  propose(node);
  const announced = [...node.acknowledge(2n), ...node.tick()].map(({ commit }) => commit);
  assert.deepEqual(announced, [2, 2, 2, 2]);
  assert.deepEqual([node.storage.initialState().hardState.commit, node.status.applied], [4, 2]);

  assert.deepEqual([limit(3), node.status.applied], [[3, 3], 3]);
  assert.deepEqual([limit(undefined), node.status.applied], [[4, 4], 4]);
});

test("a follower applies what limitCommit() releases, and announces nothing", () => {
  const node = new ScriptedNode({ terms: [1] });
  node.raw.limitCommit(1);
  node.receive("heartbeat", { commit: 2 });
  assert.equal(node.status.applied, 1);

  assert.deepEqual([node.act((raw) => raw.limitCommit(undefined)), node.status.applied], [[], 2]);
});

test("the limit on uncommitted bytes admits the first proposal and empty ones, and applying frees it", () => {
  const node = ScriptedNode.leading({ config: { maxUncommittedEntriesSize: 10 } });
  const admitted = (...sizes: number[]) => sizes.map((size) => propose(node, size).length > 0);
  assert.deepEqual(admitted(11, 1, 0), [true, false, true]);

  node.acknowledge(2n);
  assert.deepEqual(admitted(4, 7, 6, 1), [true, false, true, false]);
});

test("leadership goes to a follower as soon as it has the whole log, and proposals are dropped meanwhile", () => {
  const node = ScriptedNode.leading();
  propose(node);
  propose(node);
  node.acknowledge(2n);

  assert.deepEqual(routes(node.act((raw) => raw.transferLeader(3n))), ["app to 3"]);
  assert.equal(node.logged.at(-1), "info: 1 starts to transfer leadership to 3 at term 2");
  assert.equal(node.raw.propose(noBytes), "dropped");
  assert.deepEqual([node.acknowledge(3n, 3), routes(node.acknowledge(3n, 4))], [[], ["timeoutNow to 3"]]);
});

test("a transfer ends after an election timeout, which repeating the request does not extend", () => {
  const node = ScriptedNode.leading();
  node.tick(5);
  assert.deepEqual(routes(node.act((raw) => raw.transferLeader(2n))), ["timeoutNow to 2"]);

  node.tick(9);
  assert.deepEqual([node.act((raw) => raw.transferLeader(2n)), node.status.transferee], [[], 2n]);
  node.tick();
  assert.equal(node.status.transferee, 0n);
});

test("a transfer to a learner or a stranger is ignored, and one to the leader itself cancels the current one", () => {
  const node = ScriptedNode.leading({ members: { learners: [4n] } });
  const targets = [2n, 4n, 9n, 3n, 1n].map((id) => {
    node.raw.transferLeader(id);
    return node.status.transferee;
  });

  assert.deepEqual(targets, [2n, 2n, 2n, 3n, 0n]);
});

test("applying some proposals frees only their share of the limit on uncommitted bytes", () => {
  const node = ScriptedNode.leading({ config: { maxUncommittedEntriesSize: 10 } });
  propose(node, 4);
  propose(node, 6);
  node.acknowledge(2n, 3);

  assert.deepEqual([propose(node, 5).length, propose(node, 4).length], [0, 2]);
});

test("an outdated acknowledgement neither ends a probe nor repeats a timeoutNow", () => {
  const node = ScriptedNode.leading();
  node.raw.reportUnreachable(3n);
  node.acknowledge(3n, 1);
  assert.equal(progressOf(node, 3n).state, "probe");

  node.act((raw) => raw.transferLeader(2n));
  assert.deepEqual(node.acknowledge(2n), []);
});

test("one acknowledgement refills the whole window", () => {
  const node = ScriptedNode.leading({
    members: { voters: [1n, 2n] },
    config: { maxInflightMsgs: 3, maxSizePerMsg: 0 },
  });
  for (let i = 0; i < 7; i++) propose(node);

  assert.deepEqual(routes(node.acknowledge(2n, 5)), ["app to 2", "app to 2", "app to 2"]);
});

test("a follower gets a snapshot if the storage compacts its entries while they are read", (t) => {
  const node = ScriptedNode.leading();
  propose(node);
  node.raw.reportUnreachable(3n);
  t.mock.method(node.storage, "entries", () => "compacted");

  assert.deepEqual(routes(node.receive("heartbeatResp", { from: 3n })), ["snap to 3"]);
});

test("a snapshot without an index is fatal", (t) => {
  const node = compacted();
  t.mock.method(node.storage, "snapshot", () => snapshotAt(0, 0));
  assert.throws(() => node.receive("heartbeatResp", { from: 3n }), /snapshot for 3 is empty/);
});

test("an acknowledgement from before the start of the log does not end a pending snapshot", () => {
  const node = compacted();
  node.receive("heartbeatResp", { from: 3n });
  assert.deepEqual(node.acknowledge(3n, 2), []);
});

test("a new leader counts itself as active, and its stored log as matched", () => {
  const node = new ScriptedNode({ terms: [1] });
  node.act((raw) => raw.campaign());
  node.raw.step({ ...newMessage(MessageType.voteResp, 1n), from: 2n, term: 2 });

  const { match, next, recentActive } = progressOf(node, 1n);
  assert.deepEqual({ match, next, recentActive }, { match: 2, next: 3, recentActive: true });
});

test("without the quorum check, a leader that hears from nobody keeps leading", () => {
  const node = ScriptedNode.leading();
  node.tick(30);
  assert.equal(node.status.role, "leader");
});

test("an acknowledgement sends nothing while the snapshot that the follower needs is not ready", (t) => {
  const node = compacted();
  let requests = 0;
  t.mock.method(node.storage, "snapshot", () => (++requests > 9 ? "unavailable" : "snapshot-temporarily-unavailable"));

  assert.deepEqual([node.acknowledge(3n, 2), progressOf(node, 3n).state], [[], "replicate"]);
});

test("a new member of a group whose log is compacted gets a snapshot at once", () => {
  const sent = compacted().act((raw) => raw.applyConfChange(changeOf("addLearnerNode", 4n)));
  assert.deepEqual(routes(sent), ["snap to 4"]);
});

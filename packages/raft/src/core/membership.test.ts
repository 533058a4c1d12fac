// Tests which membership changes a leader accepts, and what happens when one takes effect.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type ConfChangeV2, encodeConfChange } from "../conf-change/index.ts";
import { MessageType, newMessage } from "../message.ts";
import { changeOf, entryAt, routes, ScriptedNode, snapshotAt } from "../testing/scripted-node.ts";
import { EntryType, noBytes } from "../types.ts";

const addFour = changeOf("addNode", 4n);
const addFourEntry = { ...entryAt(0, 0), type: EntryType.confChange, data: encodeConfChange(addFour) };
const leaveJoint: ConfChangeV2 = { transition: 0, changes: [], context: noBytes };
const joint = { votersOutgoing: [1n, 2n] };

/** Proposes a change. Returns "appended", or the logged reason why an empty entry took its place. */
function outcomeOf(node: ScriptedNode, change: Parameters<ScriptedNode["raw"]["proposeConfChange"]>[0]) {
  const entry = node.act((raw) => raw.proposeConfChange(change))[0]!.entries.at(-1)!;
  if (entry.type !== EntryType.normal) return "appended";

  assert.equal(entry.data.length, 0);
  return node.logged.at(-1)!.replace("info: 1 ignores a membership change: ", "");
}

test("a leader accepts the next membership change only when the previous one is applied", () => {
  const node = ScriptedNode.leading();
  node.receive("prop", { term: 0, entries: [entryAt(0, 0), addFourEntry] });
  node.acknowledge(2n, 3);
  assert.equal(outcomeOf(node, addFour), "one at 4 may be unapplied, applied is 3");

  node.acknowledge(2n, 4);
  assert.equal(outcomeOf(node, addFour), "appended");
});

test("a leader does not append the removal of the last voter, with keepsLastVoter", () => {
  const node = ScriptedNode.leading({ config: { keepsLastVoter: true } });
  node.act((raw) => raw.applyConfChange(changeOf("addLearnerNode", 2n)));
  node.act((raw) => raw.applyConfChange(changeOf("removeNode", 3n)));

  assert.equal(outcomeOf(node, changeOf("removeNode", 1n)), "it removes the last voter");
  assert.equal(outcomeOf(node, changeOf("removeNode", 2n)), "appended");
});

test("a new leader assumes that its unapplied entries hold a membership change, unless validation is off", () => {
  const outcomeWith = (disableConfChangeValidation: boolean) => {
    const node = new ScriptedNode({ terms: [1], config: { disableConfChangeValidation } });
    node.win();
    node.acknowledge(2n, 2);
    return outcomeOf(node, addFour);
  };

  assert.deepEqual([outcomeWith(false), outcomeWith(true)], ["one at 2 may be unapplied, applied is 1", "appended"]);
});

test("a joint configuration accepts only the change that leaves it, and no other configuration does", () => {
  const node = ScriptedNode.leading({ members: joint });
  assert.equal(outcomeOf(node, addFour), "the joint config must be left first");
  assert.equal(outcomeOf(node, leaveJoint), "appended");
  assert.equal(outcomeOf(ScriptedNode.leading(), leaveJoint), "there is no joint config to leave");
});

test("a forwarded change that cannot be decoded becomes an empty entry, and the sender's message stays as it is", () => {
  const node = ScriptedNode.leading();
  const garbled = Object.freeze({ ...addFourEntry, data: Uint8Array.of(0xff) });

  assert.deepEqual(node.receive("prop", { term: 0, entries: [garbled] })[0]?.entries, [entryAt(3, 2)]);
  assert.equal(node.logged.at(-1), "info: 1 ignores a membership change: it cannot be decoded");
});

test("a leader leaves a joint configuration by itself once, and only with autoLeave", () => {
  const typesWith = (autoLeave: boolean) => {
    const node = ScriptedNode.leading({ members: { ...joint, autoLeave } });
    const entries = node.storage.entries(2, node.storage.lastIndex() + 1, Infinity);
    return typeof entries === "string" ? entries : entries.slice(0, 2).map(({ type }) => type);
  };

  assert.deepEqual(typesWith(true), [EntryType.normal, EntryType.confChangeV2]);
  assert.deepEqual(typesWith(false), [EntryType.normal]);
});

test("a new member gets entries at once, and counts as active until the next quorum check", () => {
  const node = ScriptedNode.leading({ members: { voters: [1n] }, config: { checkQuorum: true } });
  assert.deepEqual(routes(node.act((raw) => raw.applyConfChange(addFour))), ["app to 4"]);

  node.tick(10);
  assert.equal(node.status.role, "leader");
});

test("a promoted learner keeps its progress, and a node that is removed and added again does not", () => {
  const node = ScriptedNode.leading({ members: { learners: [4n] } });
  node.raw.applyConfChange(addFour);
  node.raw.applyConfChange({ ...leaveJoint, changes: [changeOf("removeNode", 3n), changeOf("addNode", 3n)] });
  const learner = ScriptedNode.leading({ members: { learners: [4n] } });
  learner.raw.applyConfChange({ ...leaveJoint, changes: [changeOf("removeNode", 4n), addFour] });

  assert.deepEqual([node.status.progress.get(4n)?.match, learner.status.progress.get(4n)?.match], [2, 0]);
});

test("removing a voter commits the entries that only it lacked, and ends a transfer to it", () => {
  const node = ScriptedNode.leading({ members: { voters: [1n, 2n, 3n, 4n] } });
  node.act((raw) => raw.propose(noBytes));
  node.acknowledge(2n);
  node.act((raw) => raw.transferLeader(4n));

  node.act((raw) => raw.applyConfChange(changeOf("addLearnerNode", 5n)));
  assert.deepEqual([node.status.commit, node.status.transferee], [2, 4n]);

  assert.deepEqual(routes(node.act((raw) => raw.applyConfChange(changeOf("removeNode", 4n)))), [
    "app to 2",
    "app to 3",
  ]);
  assert.deepEqual([node.status.commit, node.status.transferee], [3, 0n]);
});

test("a leader that is removed or demoted steps down only with stepDownOnRemoval", () => {
  for (const type of ["removeNode", "addLearnerNode"] as const) {
    const roles = [true, false].map((stepDownOnRemoval) => {
      const node = ScriptedNode.leading({ config: { stepDownOnRemoval } });
      node.raw.applyConfChange(changeOf(type, 1n));
      return node.status.role;
    });
    assert.deepEqual(roles, ["follower", "leader"]);
  }
});

test("a removed leader drops proposals", () => {
  const node = ScriptedNode.leading();
  node.raw.applyConfChange(changeOf("removeNode", 1n));

  assert.equal(node.raw.propose(noBytes), "dropped");
  assert.equal(node.raw.step({ ...newMessage(MessageType.prop, 1n), from: 2n, entries: [entryAt(0, 0)] }), "dropped");
});

test("a change that predates a pending snapshot is ignored", () => {
  const node = new ScriptedNode();
  node.raw.step({ ...newMessage(MessageType.snap, 1n), from: 2n, term: 1, snapshot: snapshotAt(5, 1) });
  assert.deepEqual(node.raw.applyConfChange(addFour).voters, [1n, 2n, 3n]);
});

test("an impossible change or a contradictory stored membership is fatal", () => {
  const { raw } = new ScriptedNode({ members: { voters: [1n] } });
  assert.throws(() => raw.applyConfChange(changeOf("removeNode", 1n)), /membership of 1: removed all voters/);

  assert.throws(
    () => new ScriptedNode({ members: joint }).raw.applyConfChange(addFour),
    /can't apply simple config change in joint/,
  );

  assert.throws(() => new ScriptedNode({ members: { learners: [2n] } }), /2 is a learner and a voter/);
  assert.throws(() => new ScriptedNode({ members: { learnersNext: [4n] } }), /4 is to become a learner, but is no/);
  assert.throws(() => new ScriptedNode({ members: { autoLeave: true } }), /only a joint config can be left/);
});

test("a leader does not propose to leave a joint configuration again while that change is unapplied", () => {
  const node = new ScriptedNode({ members: { ...joint, autoLeave: true } });
  node.win();
  node.act((raw) => raw.propose(noBytes));
  node.acknowledge(2n, 2);
  node.acknowledge(2n, 3);

  assert.equal(node.storage.lastIndex(), 4);
});

test("a follower does not propose to leave a joint configuration", () => {
  const node = new ScriptedNode({ members: { ...joint, autoLeave: true }, terms: [1] });
  assert.deepEqual(routes(node.receive("heartbeat", { commit: 2 })), ["heartbeatResp to 2"]);
});

test("the only incoming voter of a joint configuration commits nothing without the outgoing voters", () => {
  const node = ScriptedNode.leading({ members: { voters: [1n], ...joint } });
  node.act((raw) => raw.propose(noBytes));
  assert.equal(node.status.commit, 2);

  node.acknowledge(2n);
  assert.equal(node.status.commit, 3);
});

test("a leader sends to its peers in the order of their IDs, whatever their roles", () => {
  const node = ScriptedNode.leading({ members: { voters: [1n, 5n], votersOutgoing: [1n, 4n], learners: [3n] } });
  assert.deepEqual(routes(node.tick()), ["heartbeat to 3", "heartbeat to 4", "heartbeat to 5"]);
});

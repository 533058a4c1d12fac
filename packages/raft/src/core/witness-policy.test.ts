// Tests the exact tick at which a node turns to the witness, and how it takes each outcome. An election timeout is ten
// ticks.
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeConfChange } from "../conf-change/index.ts";
import { changeOf, entryAt, routes, ScriptedNode } from "../testing/scripted-node.ts";
import { EntryType, noBytes } from "../types.ts";
import { stepWitness, type WitnessRequest } from "../witness-record.ts";

const pair = { voters: [1n, 2n] };
const heartbeatOnly = (node: ScriptedNode) => node.receive("heartbeatResp");

/**
 * Ticks until the node sends a witness request, and returns its type and the number of ticks. `peers` runs after every
 * tick.
 */
function nextRequest(node: ScriptedNode, peers: (node: ScriptedNode) => unknown = () => {}): string {
  const before = node.witnessRequests.length;
  for (let ticks = 1; ticks <= 40; ticks++) {
    node.tick();
    if (node.witnessRequests.length > before) return `${node.witnessRequests.at(-1)!.type} after ${ticks}`;
    peers(node);
  }
  return "none";
}

function report(node: ScriptedNode, payload: Uint8Array | undefined): void {
  node.act((raw) => raw.reportWitness(node.witnessRequests.at(-1)!, payload));
}

function grant(node: ScriptedNode): void {
  report(node, stepWitness(noBytes, node.witnessRequests.at(-1)!) ?? noBytes);
}

/** Returns a record that another request has written. */
function recordOf(fields: Partial<WitnessRequest>): Uint8Array {
  return stepWitness(noBytes, { type: "hold", from: 2n, epoch: 1, term: 2, sequence: 1, supporters: [], ...fields })!;
}

/** Returns a leader of term 2 whose request to release the witness is pending. */
function releasing(checkQuorum = false): ScriptedNode {
  const node = ScriptedNode.leading({ members: pair, config: { checkQuorum } });
  node.raw.setWitness(1);
  assert.equal(node.raw.witnessRole, "recovering");
  assert.equal(nextRequest(node, heartbeatOnly), "release after 2");
  return node;
}

/** Returns a leader that has released the witness, and has just heard from its follower. */
function released(checkQuorum = false): ScriptedNode {
  const node = releasing(checkQuorum);
  grant(node);
  heartbeatOnly(node);
  return node;
}

function holding(): ScriptedNode {
  const node = released();
  nextRequest(node);
  grant(node);
  assert.equal(node.raw.witnessRole, "holding");
  return node;
}

function campaigning(preVote: boolean): ScriptedNode {
  const node = new ScriptedNode({ members: pair, config: { preVote } });
  node.raw.setWitness(1);
  node.act((raw) => raw.campaign());
  return node;
}

test("a leader holds the witness when its follower has been silent for more than an election timeout", () => {
  assert.equal(nextRequest(released(), heartbeatOnly), "none");

  const node = released();
  assert.equal(nextRequest(node), "hold after 11");
  assert.deepEqual([node.raw.witnessRole, nextRequest(node)], ["recovering", "none"]);
});

test("a follower that responds to heartbeats but stores nothing counts as failed too", () => {
  const node = released();
  node.act((raw) => raw.propose(noBytes));
  assert.equal(nextRequest(node, heartbeatOnly), "hold after 11");
});

test("the grant of a hold commits the waiting entries and confirms the waiting reads", () => {
  const node = released();
  node.act((raw) => [raw.propose(noBytes), raw.readIndex(noBytes)]);
  nextRequest(node);
  assert.deepEqual([node.status.commit, node.reads.length], [2, 0]);

  grant(node);
  assert.deepEqual([node.status.commit, node.reads.length], [3, 1]);
  assert.deepEqual([node.act((raw) => raw.readIndex(noBytes)), node.reads.length], [[], 2]);
});

test("a leader releases the witness when its follower has been healthy for an election timeout", () => {
  assert.equal(nextRequest(holding()), "none");

  const node = holding();
  heartbeatOnly(node);
  assert.equal(nextRequest(node, heartbeatOnly), "release after 10");
});

test("a leader does not release the witness before its follower has every committed entry", () => {
  const node = holding();
  for (let tick = 0; tick < 30; tick++) {
    node.act((raw) => raw.propose(noBytes));
    node.acknowledge(2n, node.storage.lastIndex() - 1);
    node.tick();
    if (node.raw.witnessRole !== "holding") break;
  }
  assert.deepEqual([node.raw.witnessRole, node.witnessRequests.at(-1)?.type], ["recovering", "hold"]);

  node.acknowledge(2n);
  assert.equal(nextRequest(node), "release after 1");
});

test("a failed request is repeated after half an election timeout, and its late response is ignored", () => {
  const node = released();
  nextRequest(node);
  const failed = node.witnessRequests.at(-1)!;
  report(node, undefined);
  assert.equal(nextRequest(node), "hold after 5");

  node.raw.reportWitness(failed, stepWitness(noBytes, failed));
  assert.equal(node.raw.witnessRole, "recovering");
  assert.equal(node.witnessRequests.at(-1)?.sequence, failed.sequence + 1);
});

test("a leader steps down if the witness refuses its hold", () => {
  const node = released();
  nextRequest(node);
  report(node, recordOf({ term: 7 }));

  assert.deepEqual([node.status.role, node.raw.witnessRole], ["follower", "none"]);
  assert.equal(node.logged.at(-2), "warn: 1 stepped down at term 2: the witness is at term 7");
});

test("a refused release deposes the leader only if another node wrote the record in this epoch, and not in an earlier term", () => {
  const roleAfter = (fields: Partial<WitnessRequest>) => {
    const node = releasing();
    report(node, recordOf(fields));
    return node.status.role;
  };

  assert.deepEqual([{ term: 2 }, { term: 3 }].map(roleAfter), ["follower", "follower"]);
  assert.deepEqual([{ term: 1 }, { epoch: 5 }, { from: 1n, sequence: 9 }].map(roleAfter), [
    "leader",
    "leader",
    "leader",
  ]);
});

test("a leader without a majority waits two election timeouts for the witness before it steps down", () => {
  const node = released(true);
  node.tick(37);
  assert.equal(node.status.role, "leader");
  node.tick();
  assert.equal(node.status.role, "follower");
});

test("a departure makes the leader hold the witness at once, and is forgotten after an election timeout", () => {
  const node = released();
  assert.deepEqual([node.raw.announceDeparture(9n), node.raw.announceDeparture(2n)], [true, false]);
  assert.equal(nextRequest(node), "hold after 1");

  grant(node);
  assert.equal(nextRequest(node, heartbeatOnly), "release after 18");
});

test("a follower may leave a leader without a witness at any time, and only a leader can say so", () => {
  assert.equal(ScriptedNode.leading().raw.announceDeparture(2n), true);
  assert.equal(new ScriptedNode().raw.announceDeparture(2n), false);
});

test("a candidate gives the majority two ticks before it asks the witness, and then waits for the result", () => {
  const node = campaigning(false);
  assert.equal(nextRequest(node), "vote after 2");
  assert.deepEqual(node.witnessRequests, [
    { type: "vote", from: 1n, epoch: 1, term: 2, sequence: 1, supporters: [1n] },
  ]);
  assert.deepEqual([nextRequest(node), node.status.term], ["none", 2]);

  grant(node);
  assert.deepEqual([node.status.role, node.raw.witnessRole, node.status.commit], ["leader", "holding", 2]);
});

test("a candidate whose request failed asks again only in its next term", () => {
  const node = campaigning(false);
  nextRequest(node);
  report(node, undefined);
  assert.deepEqual([nextRequest(node), node.status.term], ["vote after 10", 3]);
});

test("a pre-candidate asks about the next term after half an election timeout, and then asks for the vote at once", () => {
  const node = campaigning(true);
  assert.equal(nextRequest(node), "preVote after 5");
  assert.deepEqual([node.witnessRequests[0]?.term, node.status.term], [2, 1]);

  // A repeated pre-election keeps the pending request.
  assert.equal(nextRequest(node), "none");
  grant(node);
  assert.deepEqual([node.witnessRequests.at(-1)?.type, node.status.term], ["vote", 2]);
});

test("a node does not use a witness whose epoch it has not applied", () => {
  const node = new ScriptedNode({ members: pair });
  node.raw.setWitness(2);
  assert.equal(nextRequest(node), "none");
});

test("the witness stops counting with epoch 0 or other voters, but not with a new learner or the same epoch", () => {
  const roleAfter = (action: Parameters<ScriptedNode["act"]>[0]) => {
    const node = released();
    node.act(action);
    return node.raw.witnessRole;
  };

  assert.equal(
    roleAfter((raw) => raw.setWitness(1)),
    "released",
  );
  assert.equal(
    roleAfter((raw) => raw.applyConfChange(changeOf("addLearnerNode", 3n))),
    "released",
  );
  assert.equal(
    roleAfter((raw) => raw.setWitness(2)),
    "recovering",
  );
  assert.equal(
    roleAfter((raw) => raw.setWitness(0)),
    "none",
  );
  assert.equal(
    roleAfter((raw) => raw.applyConfChange(changeOf("addNode", 3n))),
    "none",
  );
});

test("a joint configuration has no witness", () => {
  const node = ScriptedNode.leading({ members: { ...pair, votersOutgoing: [1n, 3n] } });
  node.raw.setWitness(1);
  assert.equal(node.raw.witnessRole, "none");
});

test("half of the voters accept only the membership changes that they can commit with the witness", () => {
  const resultOf = (change: Parameters<ScriptedNode["raw"]["proposeConfChange"]>[0]) =>
    holding().raw.proposeConfChange(change);
  const asV2 = { transition: 0 as const, changes: [changeOf("addLearnerNode", 3n)], context: noBytes };

  assert.deepEqual([changeOf("addLearnerNode", 3n), changeOf("removeNode", 2n)].map(resultOf), [
    "accepted",
    "accepted",
  ]);
  assert.deepEqual([changeOf("addNode", 3n), changeOf("updateNode", 0n), asV2].map(resultOf), Array(3).fill("dropped"));
  assert.equal(released().raw.proposeConfChange(changeOf("updateNode", 0n)), "accepted");
});

test("a majority counts as healthy until it has lagged for more than half an election timeout", () => {
  const resultAfter = (ticks: number) => {
    const node = released();
    node.act((raw) => raw.propose(noBytes));
    for (let tick = 0; tick < ticks; tick++) {
      node.tick();
      heartbeatOnly(node);
    }
    return node.raw.proposeConfChange(changeOf("updateNode", 0n));
  };

  assert.deepEqual([resultAfter(6), resultAfter(7)], ["accepted", "dropped"]);
});

/** Returns a candidate of a pair with the learners 3 and 4, whose log ends with uncommitted membership changes. */
function campaigningWith(...changes: ReturnType<typeof changeOf>[]): { node: ScriptedNode; asked: string[] } {
  const node = new ScriptedNode({ members: { ...pair, learners: [3n, 4n] } });
  const entries = changes.map((change, i) => ({
    ...entryAt(i + 2, 1),
    type: EntryType.confChange,
    data: encodeConfChange(change),
  }));
  node.receive("app", { index: 1, logTerm: 1, entries });
  node.raw.setWitness(1);
  return { node, asked: routes(node.act((raw) => raw.campaign())) };
}

/** Returns a leader of four voters that won with the votes of node 2 and the witness. */
function leadingHalfOfFour(): ScriptedNode {
  const node = new ScriptedNode({ members: { voters: [1n, 2n, 3n, 4n] }, config: { checkQuorum: true } });
  node.raw.setWitness(1);
  node.act((raw) => raw.campaign());
  node.receive("voteResp");
  nextRequest(node);
  grant(node);
  return node;
}

test("a candidate asks a learner for its vote only if the learner's promotion is in the log", () => {
  assert.deepEqual(campaigningWith(changeOf("addNode", 3n)).asked, ["vote to 2", "vote to 3"]);
});

test("a candidate with two unapplied membership changes does not use the witness", () => {
  const change = changeOf("addLearnerNode", 5n);
  assert.equal(nextRequest(campaigningWith(change).node), "vote after 2");
  assert.equal(nextRequest(campaigningWith(change, change).node), "none");
});

test("a candidate that cannot read its unapplied entries does not use the witness", (t) => {
  for (const page of ["compacted", []]) {
    const node = new ScriptedNode({ members: pair, terms: [1] });
    node.raw.setWitness(1);
    t.mock.method(node.storage, "entries", () => page);
    assert.equal(nextRequest(node), "none");
  }
});

test("a change of the witness needs a majority, and the leader commits with half of the voters once it is applied", () => {
  const node = holding();
  heartbeatOnly(node);
  node.act((raw) => [raw.propose(noBytes), raw.proposeConfChange(changeOf("updateNode", 0n)), raw.propose(noBytes)]);
  assert.equal(node.status.commit, 2);

  node.acknowledge(2n, 4);
  assert.equal(node.status.commit, 5);
});

test("the holder of the witness among four voters needs one follower to confirm a read, and to keep leading", () => {
  const node = leadingHalfOfFour();
  node.acknowledge(2n);
  const [heartbeat] = node.act((raw) => raw.readIndex(noBytes));
  assert.equal(node.reads.length, 0);
  node.receive("heartbeatResp", { context: heartbeat!.context });
  assert.equal(node.reads.length, 1);

  node.tick(19);
  assert.equal(node.status.role, "leader");
  node.tick();
  assert.equal(node.status.role, "follower");
});

test("a leader that won with the witness counts its supporters as healthy", () => {
  assert.equal(leadingHalfOfFour().raw.proposeConfChange(changeOf("addLearnerNode", 5n)), "accepted");
});

test("a leader does not hold the witness for a half whose follower stores nothing", () => {
  const node = ScriptedNode.leading({ members: { voters: [1n, 2n, 3n, 4n] } });
  node.raw.setWitness(1);
  nextRequest(node);
  grant(node);

  node.act((raw) => raw.propose(noBytes));
  assert.equal(nextRequest(node, heartbeatOnly), "none");
});

test("a leader does not repeat a release that is still pending", () => {
  assert.equal(nextRequest(releasing(), heartbeatOnly), "none");
});

test("a candidate stays one when the witness refuses its vote", () => {
  const node = campaigning(false);
  nextRequest(node);
  report(node, recordOf({}));
  assert.equal(node.status.role, "candidate");
});

test("a response that arrives after the witness was removed is ignored", () => {
  const node = releasing();
  node.raw.setWitness(0);
  grant(node);
  assert.equal(node.raw.witnessRole, "none");
});

test("a follower has no witness role, and neither has the leader of an odd number of voters", () => {
  for (const node of [new ScriptedNode({ members: pair }), ScriptedNode.leading()]) {
    node.raw.setWitness(1);
    assert.equal(node.raw.witnessRole, "none");
  }
});

test("a leader that has been removed keeps sending heartbeats after it gets a witness", () => {
  const node = ScriptedNode.leading();
  node.raw.applyConfChange(changeOf("removeNode", 1n));
  node.raw.setWitness(1);

  assert.deepEqual([routes(node.tick()), node.witnessRequests], [["heartbeat to 2", "heartbeat to 3"], []]);
});

test("a leader that has released the witness needs its follower to confirm each read", () => {
  const node = released();
  const [first] = node.act((raw) => raw.readIndex(noBytes));
  node.act((raw) => raw.readIndex(noBytes));
  node.receive("heartbeatResp", { context: first!.context });

  assert.equal(node.reads.length, 1);
});

test("a leader passes a quorum check after exactly two election timeouts of waiting for the witness, but no later", () => {
  const roleAtTick40 = (lastHeardTick: number) => {
    const node = released(true);
    node.tick(lastHeardTick - 2);
    heartbeatOnly(node);
    node.tick(40 - lastHeardTick);
    return node.status.role;
  };

  assert.deepEqual([roleAtTick40(9), roleAtTick40(10)], ["follower", "leader"]);
});

test("a departure needs no hold while the leader holds the witness, or if the other voters are a majority", () => {
  const four = ScriptedNode.leading({ members: { voters: [1n, 2n, 3n, 4n] } });
  four.raw.setWitness(1);
  const mayLeave = [2n, 3n].map((id) => four.raw.announceDeparture(id));

  assert.deepEqual([holding().raw.announceDeparture(2n), ...mayLeave], [true, true, false]);
});

test("a new term ends a leader's hold, and forgets the announced departures", () => {
  const node = holding();
  node.raw.announceDeparture(2n);
  node.receive("heartbeat", { term: 3 });
  assert.equal(node.raw.witnessRole, "none");

  node.win();
  node.acknowledge(2n);
  assert.equal(nextRequest(node, heartbeatOnly), "release after 2");
});

test("the holder of the witness does not commit a change of the witness alone, even as its last entry", () => {
  const node = holding();
  heartbeatOnly(node);
  node.act((raw) => raw.proposeConfChange(changeOf("updateNode", 0n)));

  assert.deepEqual([node.storage.lastIndex(), node.status.commit], [3, 2]);
});

test("a pre-candidate that gets a witness asks for its pre-vote before it raises the term", () => {
  const node = new ScriptedNode({ members: pair, config: { preVote: true } });
  node.act((raw) => raw.campaign());
  node.raw.setWitness(1);

  assert.deepEqual([nextRequest(node), node.status.term], ["preVote after 1", 1]);
});

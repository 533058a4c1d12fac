// Tests the witness under specific failures. Safety under all interleavings is checked elsewhere, by the model and the
// simulations.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type ConfChange, ConfChangeType, decodeConfChange } from "../conf-change/index.ts";
import { Group } from "../testing/group.ts";
import { noBytes, Role } from "../types.ts";
import { stepWitness } from "../witness-record.ts";

const data = Uint8Array.of(1);

/** Returns a group that node 1 leads, with a released witness. Nodes beyond `voters` are learners. */
function witnessed(voters: number, learners = 0): Group {
  const group = new Group({ voters: voters + learners, config: { preVote: true, checkQuorum: true } });
  for (const node of group.nodes) {
    for (let id = voters + 1; id <= voters + learners; id++) node.applyConfChange(change("addLearnerNode", id));
    node.setWitness(1);
  }
  group.elect(1);
  group.tickAll(3);
  assert.equal(group.node(1).witnessRole, "released");
  return group;
}

function change(type: keyof typeof ConfChangeType, id: number): ConfChange {
  return { id: 0n, type: ConfChangeType[type], nodeId: BigInt(id), context: noBytes };
}

function commits(group: Group, id: number): boolean {
  const before = group.node(id).basicStatus().commit;
  group.node(id).propose(data);
  group.settle();
  return group.node(id).basicStatus().commit > before;
}

function reads(group: Group, id: number): boolean {
  const before = group.readStates[id - 1]!.length;
  group.node(id).readIndex(data);
  group.settle();
  return group.readStates[id - 1]!.length > before;
}

/** Ticks each of the given nodes 50 times. The other nodes get no ticks. */
function tickOnly(group: Group, ...ids: number[]): void {
  for (let i = 0; i < 50; i++) {
    for (const id of ids) group.node(id).tick();
    group.settle();
  }
}

function writes(group: Group): string[] {
  return group.witnessRequests.filter(({ type }) => type !== "preVote").map(({ type, from }) => `${type} ${from}`);
}

test("after announceDeparture(), a leader holds the witness in advance, so it commits without a pause when the follower leaves", () => {
  const group = witnessed(2);
  assert.equal(group.node(1).announceDeparture(2n), false);

  for (let tick = 0; tick < 50; tick++) {
    group.tickAll(1);
    assert.equal(group.node(1).announceDeparture(2n), true);
  }
  group.cut(2);

  assert.ok(commits(group, 1) && reads(group, 1));
  assert.deepEqual(writes(group), ["release 1", "hold 1"]);
});

test("a leader releases the witness again if a follower that announced its departure does not leave", () => {
  const group = witnessed(2);
  group.node(1).announceDeparture(2n);
  group.tickAll(25);
  assert.deepEqual(writes(group), ["release 1", "hold 1", "release 1"]);
});

test("with four voters, the leader holds the witness only when a second follower announces its departure", () => {
  const group = witnessed(4);
  assert.equal(group.node(1).announceDeparture(4n), true);
  group.tickAll(1);
  assert.equal(group.node(1).witnessRole, "released");

  assert.equal(group.node(1).announceDeparture(3n), false);
  group.tickAll(1);
  assert.equal(group.node(1).witnessRole, "holding");
});

test("a follower's failure and its recovery each cause one witness write, and commits and reads cause none", () => {
  const group = witnessed(2);
  group.cut(2);
  assert.ok(!commits(group, 1) && !reads(group, 1));
  group.tickAll(12);
  for (let i = 0; i < 50; i++) {
    assert.ok(commits(group, 1) && reads(group, 1));
    group.tickAll(1);
  }
  assert.equal(group.node(2).basicStatus().role, Role.preCandidate);
  group.cut();
  group.tickAll(15);
  assert.equal(group.node(1).witnessRole, "released");
  assert.deepEqual(writes(group), ["release 1", "hold 1", "release 1"]);
});

test("a follower is elected with the witness's vote, and the isolated old leader can neither commit nor serve reads", () => {
  const group = witnessed(2);
  group.cut(1);
  tickOnly(group, 2);
  assert.ok(commits(group, 2));
  assert.ok(!commits(group, 1) && !reads(group, 1));
  group.tickAll(12);
  assert.notEqual(group.node(1).basicStatus().role, Role.leader);
});

test("a node that missed entries committed with the witness is not elected, and does not raise its term", () => {
  const group = witnessed(2);
  group.cut(2);
  tickOnly(group, 1);
  assert.ok(commits(group, 1));
  tickOnly(group, 2);
  const { role, term } = group.node(2).basicStatus();
  assert.deepEqual([role, term], [Role.preCandidate, 2]);
});

test("while the witness is down, a majority keeps committing, but half of the voters alone have no leader until the witness is back", () => {
  const group = witnessed(2);
  group.isWitnessUp = false;
  group.tickAll(50);
  assert.ok(commits(group, 1));
  group.cut(2);
  group.tickAll(50);
  assert.ok(group.nodes.every((node) => node.basicStatus().role !== Role.leader));
  group.isWitnessUp = true;
  group.tickAll(30);
  assert.equal(group.nodes.filter((node) => node.witnessRole === "holding").length, 1);
});

test("if four voters split into two halves, either half can commit with the witness and transfer leadership within itself", () => {
  for (const [first, second] of [
    [1, 2],
    [3, 4],
  ] as const) {
    const group = witnessed(4);
    group.split(first, second);
    tickOnly(group, first, second);
    const [leader, other] = group.node(first).witnessRole === "holding" ? [first, second] : [second, first];
    assert.ok(commits(group, leader) && reads(group, leader) && reads(group, other));
    group.node(leader).transferLeader(BigInt(other));
    group.settle();
    group.tickAll(3);
    assert.ok(commits(group, other));
  }
});

test("an isolated voter in a group of four does not write to the witness, because it is less than half of the group", () => {
  const group = witnessed(4);
  group.cut(1);
  tickOnly(group, 1);
  assert.deepEqual(writes(group), ["release 1"]);
});

test("a leader that holds the witness can remove the lost voter, and drops membership changes that it could not commit", () => {
  const group = witnessed(2);
  group.cut(2);
  tickOnly(group, 1);
  for (const dropped of [change("addNode", 3), change("removeNode", 1), change("updateNode", 0)])
    assert.equal(group.node(1).proposeConfChange(dropped), "dropped");
  group.node(1).proposeConfChange(change("removeNode", 2));
  group.settle();
  group.node(1).applyConfChange(decodeConfChange(group.applied[0]!.at(-1)!.data)!);
  assert.equal(group.node(1).witnessRole, "none");
  assert.ok(commits(group, 1));
});

test("a leader that was just elected with the witness's vote drops a membership change that it could not commit", () => {
  const group = witnessed(2);
  group.cut(1);
  for (let i = 0; i < 50 && group.node(2).witnessRole !== "holding"; i++) {
    group.node(2).tick();
    group.settle();
  }
  assert.equal(group.node(2).proposeConfChange(change("updateNode", 0)), "dropped");
  assert.ok(commits(group, 2));
});

test("a candidate with a learner's uncommitted promotion in its log also needs that learner's vote, and then commits the promotion", () => {
  const group = witnessed(2, 1);
  group.node(1).proposeConfChange(change("addNode", 3));
  group.work(group.node(1));
  // Node 2 stores the change, and node 1 is cut off before it receives the acknowledgement.
  group.cut(1, 3);
  group.node(2).step(group.sent.findLast(({ to }) => to === 2n)!);
  tickOnly(group, 2);
  assert.equal(group.node(2).witnessRole, "none");
  group.cut(1);
  group.node(3).forgetLeader();
  tickOnly(group, 2);
  assert.equal(group.applied[1]!.filter(({ type }) => type !== 0).length, 1);
});

test("a candidate sends the witness at most one request per term, so that it keeps campaigning while the witness is down", () => {
  const group = new Group({ voters: 2 });
  group.node(1).setWitness(1);
  group.isWitnessUp = false;
  group.cut(2);
  tickOnly(group, 1);
  const terms = group.witnessRequests.map(({ term }) => term);
  assert.ok(terms.length > 1);
  assert.deepEqual(terms, [...new Set(terms)]);
});

test("a group with an odd number of voters never contacts its witness", () => {
  const group = new Group({ voters: 3 });
  for (const node of group.nodes) node.setWitness(1);
  group.cut(1, 2);
  group.tickAll(50);
  assert.deepEqual(group.witnessRequests, []);
});

test("a leader steps down if it cannot release the witness because another node has won it in the same term, and a new term begins", () => {
  const group = witnessed(2);
  group.cut(2);
  tickOnly(group, 1);
  const { term } = group.node(1).basicStatus();

  // Simulate node 2 winning the witness in the same term. That can happen only if a voter's disk was rolled back, so
  // that it votes twice in one term.
  const rival = { type: "hold", from: 2n, epoch: 1, term, sequence: 1, supporters: [] } as const;
  group.witness = stepWitness(noBytes, rival)!;
  group.cut();
  group.tickAll(100);

  const leader = group.nodes.find((node) => node.basicStatus().role === Role.leader)!;
  assert.ok(leader.basicStatus().term > term);
  assert.equal(leader.witnessRole, "released");
});

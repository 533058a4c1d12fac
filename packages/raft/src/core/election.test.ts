import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeConfChange } from "../conf-change/index.ts";
import { type Message, MessageType, newMessage } from "../message.ts";
import { changeOf, entryAt, routes, ScriptedNode, snapshotAt } from "../testing/scripted-node.ts";
import { EntryType } from "../types.ts";

const upToDate = { index: 1, logTerm: 1 };
const transfer = new TextEncoder().encode("CampaignTransfer");
const isGranted = ([response]: Message[]) => response?.reject === false;

test("the election timeout is the sum of the base, the campaign delay and a random part, and can be restarted", () => {
  const random = { below: (bound: number) => bound - 1 };
  const node = new ScriptedNode({ config: { campaignDelayTick: 5, electionJitterTick: 3, random } });
  assert.deepEqual(node.tick(16), []);

  node.raw.resetElectionTimer();
  assert.deepEqual(node.tick(16), []);
  assert.deepEqual(routes(node.tick()), ["vote to 2", "vote to 3"]);
});

test("a node asks only the voters, and logs each of its roles", () => {
  const node = new ScriptedNode({ members: { learners: [4n] }, config: { preVote: true, checkQuorum: true } });
  assert.deepEqual(routes(node.tick(10)), ["preVote to 2", "preVote to 3"]);
  assert.deepEqual(routes(node.receive("preVoteResp", { term: 2 })), ["vote to 2", "vote to 3"]);
  assert.deepEqual(routes(node.receive("voteResp")), ["app to 2", "app to 3", "app to 4"]);
  node.tick(10);

  assert.deepEqual(node.logged, [
    "info: 1 became follower at term 1",
    "info: 1 became pre-candidate at term 1",
    "info: 1 became candidate at term 2",
    "info: 1 became leader at term 2",
    "warn: 1 stepped down at term 2: the quorum is not active",
    "info: 1 became follower at term 2",
  ]);
});

test("a learner or a removed node never campaigns, and warns only if it is asked to", () => {
  for (const learners of [[1n], []]) {
    const node = new ScriptedNode({ members: { voters: [2n, 3n], learners } });
    assert.deepEqual([...node.tick(30), ...node.act((raw) => raw.campaign())], []);
    assert.deepEqual(node.logged.slice(1), ["warn: 1 is unpromotable and can not campaign"]);
  }
});

test("a node does not campaign while a snapshot waits to be stored, or while it leads", () => {
  const node = new ScriptedNode();
  node.raw.step({ ...newMessage(MessageType.snap, 1n), from: 2n, term: 1, snapshot: snapshotAt(5, 1) });
  node.raw.campaign();
  assert.deepEqual(
    [node.status.role, node.logged.at(-1)],
    ["follower", "warn: 1 is unpromotable and can not campaign"],
  );

  assert.deepEqual(
    ScriptedNode.leading().act((raw) => raw.campaign()),
    [],
  );
});

test("only a membership change that is committed and not yet applied keeps a node from campaigning", () => {
  const change = { ...entryAt(4, 1), type: EntryType.confChange, data: encodeConfChange(changeOf("addNode", 4n)) };
  const campaignWith = (commit: number) => {
    const node = new ScriptedNode({ config: { maxCommittedSizePerReady: 1 } });
    const entries = [entryAt(2, 1), entryAt(3, 1), change];
    node.raw.step({ ...newMessage(MessageType.app, 1n), from: 2n, term: 1, ...upToDate, entries, commit });
    node.raw.campaign();
    return node.logged.at(-1);
  };

  assert.equal(campaignWith(3), "info: 1 became candidate at term 2");
  assert.equal(campaignWith(4), "warn: 1 cannot campaign at term 1: a membership change is not applied yet");
});

test("a node votes once per term, but repeats its vote for the same candidate", () => {
  const node = new ScriptedNode();
  const votes = [2n, 3n, 2n].map((from) => isGranted(node.receive("vote", { from, term: 2, ...upToDate })));
  assert.deepEqual(votes, [true, false, true]);
});

test("a node that knows the leader of a term grants no vote or pre-vote in that term", () => {
  const node = new ScriptedNode();
  node.receive("heartbeat");

  assert.equal(isGranted(node.receive("vote", { from: 3n, ...upToDate })), false);
  assert.equal(isGranted(node.receive("preVote", { from: 3n, ...upToDate })), false);
  assert.deepEqual(node.receive("vote", { from: 3n, term: 0, ...upToDate }), []);
});

test("a pre-vote changes neither the term, the vote nor the election timer, and a vote restarts the timer", () => {
  const node = new ScriptedNode();
  node.tick(9);
  const [granted] = node.receive("preVote", { term: 7, ...upToDate });
  assert.deepEqual([granted?.reject, granted?.term, node.status.term, node.status.vote], [false, 7, 1, 0n]);
  assert.equal(node.tick().length, 2);

  const voter = new ScriptedNode();
  voter.tick(9);
  voter.receive("vote", upToDate);
  assert.deepEqual(voter.tick(9), []);
});

test("a pre-vote for an old term or with a short log is rejected with the node's own term", () => {
  const node = new ScriptedNode({ terms: [3] });
  for (const term of [2, 7]) {
    const [response] = node.receive("preVote", { term, ...upToDate });
    assert.deepEqual([response?.type, response?.reject, response?.term], [MessageType.preVoteResp, true, 3]);
  }
});

test("with reportsLogWithVotes, a granted vote tells how long the voter's log is", () => {
  const reported = (reportsLogWithVotes: boolean, index: number) =>
    new ScriptedNode({ terms: [1], config: { reportsLogWithVotes } }).receive("vote", { index, logTerm: 1 })[0]?.index;

  assert.deepEqual([reported(true, 2), reported(true, 1), reported(false, 2)], [3, 0, 0]);
});

test("within an election timeout of hearing its leader, a node responds only to the campaign of a transfer", () => {
  const responds = (ticks: number, context: Uint8Array, checkQuorum = true) => {
    const node = new ScriptedNode({ config: { checkQuorum, campaignDelayTick: 5 } });
    node.receive("heartbeat");
    node.tick(ticks);
    return node.receive("vote", { from: 3n, term: 2, context, ...upToDate }).length > 0;
  };
  const none = new Uint8Array(0);

  assert.deepEqual([responds(9, none), responds(10, none), responds(0, none, false)], [false, true, true]);
  assert.equal(responds(0, transfer), true);
  for (const other of [transfer.slice(0, -1), transfer.with(3, 0)]) assert.equal(responds(0, other), false);
});

test("timeoutNow starts an election without a pre-vote, and marks it as a transfer", () => {
  const sent = new ScriptedNode({ config: { preVote: true } }).receive("timeoutNow");
  assert.deepEqual(routes(sent), ["vote to 2", "vote to 3"]);
  assert.deepEqual(sent[0]?.context, transfer);
});

test("a vote does not count as a pre-vote, nor a late pre-vote as a vote", () => {
  const node = new ScriptedNode({ config: { preVote: true } });
  node.tick(10);
  node.receive("voteResp");
  assert.equal(node.status.role, "pre-candidate");

  node.receive("preVoteResp", { term: 2 });
  node.receive("preVoteResp", { from: 3n, term: 2 });
  assert.equal(node.status.role, "candidate");
});

test("a candidate gives up when a majority rejects it, and only each voter's first response counts", () => {
  const node = new ScriptedNode();
  node.tick(10);
  node.receive("voteResp", { reject: true });
  node.receive("voteResp");
  assert.equal(node.status.role, "candidate");

  node.receive("voteResp", { from: 3n, reject: true });
  assert.deepEqual([node.status.role, node.status.term, node.status.vote], ["follower", 2, 1n]);
});

test("a pre-candidate enters the higher term of a rejection", () => {
  const node = new ScriptedNode({ config: { preVote: true } });
  node.tick(10);
  node.receive("preVoteResp", { term: 5, reject: true });
  assert.deepEqual([node.status.role, node.status.term], ["follower", 5]);
});

test("a candidate follows the sender of an append, a heartbeat or a snapshot of its term", () => {
  for (const type of ["app", "heartbeat", "snap"] as const) {
    const node = new ScriptedNode();
    node.tick(10);

    assert.equal(node.receive(type, upToDate).length, 1);
    assert.deepEqual([node.status.role, node.status.leader], ["follower", 2n]);
  }
});

test("in a joint configuration, a candidate needs a majority of both sets of voters", () => {
  const node = new ScriptedNode({ members: { votersOutgoing: [1n, 4n, 5n] } });
  node.tick(10);
  node.receive("voteResp");
  assert.equal(node.status.role, "candidate");

  node.receive("voteResp", { from: 4n });
  assert.equal(node.status.role, "leader");
});

test("the last term of a candidate's log counts before its length", () => {
  const grants = (index: number, logTerm: number) =>
    isGranted(new ScriptedNode({ terms: [2, 2] }).receive("vote", { term: 4, index, logTerm }));

  assert.deepEqual([grants(2, 3), grants(3, 2), grants(2, 2), grants(9, 1)], [true, true, false, false]);
});

test("a node with an active leader ignores a pre-vote, and an ordinary campaign does not claim to be a transfer", () => {
  const node = new ScriptedNode({ config: { checkQuorum: true } });
  node.receive("heartbeat");
  assert.deepEqual(node.receive("preVote", { from: 3n, term: 2, ...upToDate }), []);

  assert.equal(node.tick(10)[0]?.context.length, 0);
});

test("a node does not campaign if it cannot read its unapplied entries", (t) => {
  for (const page of ["compacted", []]) {
    const node = new ScriptedNode({ terms: [1] });
    node.raw.step({ ...newMessage(MessageType.heartbeat, 1n), from: 2n, term: 1, commit: 2 });
    t.mock.method(node.storage, "entries", () => page);

    node.raw.campaign();
    assert.equal(node.status.role, "follower");
  }
});

test("a node without a logger does not campaign with an unapplied membership change either", () => {
  const node = new ScriptedNode({ config: { logger: undefined } });
  const entries = [{ ...entryAt(2, 1), type: EntryType.confChange, data: encodeConfChange(changeOf("addNode", 4n)) }];
  node.raw.step({ ...newMessage(MessageType.app, 1n), from: 2n, term: 1, ...upToDate, entries, commit: 2 });
  node.raw.campaign();

  assert.equal(node.status.role, "follower");
});

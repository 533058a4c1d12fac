// Tests the guards against messages and changes of role that would break Raft's rules.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkConfig } from "../config.ts";
import { MemoryStorage } from "../log/index.ts";
import { MessageType, newMessage } from "../message.ts";
import { snapshotAt } from "../testing/scripted-node.ts";
import { createRaft } from "./create.ts";
import { send } from "./outbox.ts";
import { becomeCandidate, becomeLeader, becomePreCandidate } from "./roles.ts";

function follower() {
  const storage = new MemoryStorage();
  storage.applySnapshot(snapshotAt(1, 1));
  return createRaft(checkConfig({ id: 1n, electionTick: 10, heartbeatTick: 1, storage, random: { below: () => 0 } }));
}

test("a node sends no vote and no vote request without a term, and no request to itself", () => {
  const { vote, preVote, voteResp, preVoteResp, heartbeat } = MessageType;
  for (const type of [vote, preVote, voteResp, preVoteResp]) {
    assert.throws(() => send(follower(), newMessage(type, 2n)), new RegExp(`of type ${type} without a term`));
  }
  assert.throws(() => send(follower(), newMessage(heartbeat, 1n)), /message of type 8 to itself/);
});

test("a follower cannot become the leader without a campaign, and a leader cannot campaign", () => {
  const raft = follower();
  assert.throws(() => becomeLeader(raft), /follower 1 cannot lead term 0/);

  becomeCandidate(raft);
  becomeLeader(raft);
  assert.throws(() => becomeCandidate(raft), /leader 1 cannot become candidate at term 1/);
  assert.throws(() => becomePreCandidate(raft), /leader 1 cannot become pre-candidate at term 1/);
});

test("a vote request leaves at once, and a vote waits until it is durable", () => {
  const raft = follower();
  for (const type of [MessageType.vote, MessageType.voteResp]) send(raft, { ...newMessage(type, 2n), term: 1 });

  const typesOf = (messages: { type: MessageType }[]) => messages.map(({ type }) => type);
  assert.deepEqual(typesOf(raft.messages), [MessageType.vote]);
  assert.deepEqual(typesOf(raft.messagesAfterAppend), [MessageType.voteResp]);
});

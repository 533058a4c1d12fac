// Tests that a node detects a leader that lacks its committed entries, which can happen only if a voter's disk was
// rolled back.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Message, MessageType, newMessage } from "../message.ts";
import { Group } from "../testing/group.ts";
import { EntryType, emptyConfState, noBytes, Role } from "../types.ts";

const diverged = { name: "LogMismatchError", kind: "diverged" };
const entry = (index: number, term: number) => ({ index, term, type: EntryType.normal, data: noBytes });

/**
 * Returns node 2 as the leader of term 2, with entry 2 committed, and a function that sends it a message from node 3 in
 * term 3.
 */
function electedLeader() {
  const group = new Group({ voters: 3 });
  group.elect(2);

  const node = group.node(2);
  const send = (type: MessageType, fields: Partial<Message>) =>
    node.step({ ...newMessage(type, 2n), from: 3n, term: 3, ...fields });
  return { node, send };
}

test("a node throws LogMismatchError on an append that would replace a committed entry", () => {
  const append = { index: 1, logTerm: 1, entries: [entry(2, 3)] };
  assert.throws(() => electedLeader().send(MessageType.app, append), diverged);
});

test("a node throws LogMismatchError on an append whose previous entry conflicts with a committed entry", () => {
  assert.throws(() => electedLeader().send(MessageType.app, { index: 2, logTerm: 3 }), diverged);
});

test("a node throws LogMismatchError on a snapshot whose last entry conflicts with a committed entry", () => {
  const snapshot = { data: noBytes, metadata: { index: 2, term: 3, confState: emptyConfState() } };
  assert.throws(() => electedLeader().send(MessageType.snap, { snapshot }), diverged);
});

test("an append that repeats committed entries is accepted", () => {
  const { node, send } = electedLeader();
  send(MessageType.app, { index: 1, logTerm: 1, entries: [entry(2, 2), entry(3, 3)] });

  assert.equal(node.basicStatus().leader, 3n);
});

test("if two leaders of the same term meet, only the one with the higher ID throws LogMismatchError", () => {
  const { node, send } = electedLeader();
  send(MessageType.heartbeat, { from: 3n, term: 2 });
  assert.equal(node.basicStatus().role, Role.leader);

  assert.throws(() => send(MessageType.heartbeat, { from: 1n, term: 2 }), diverged);
});

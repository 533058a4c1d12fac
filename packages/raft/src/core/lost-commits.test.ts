// Tests a leader that lacks a node's committed entries. That requires a voter with a reverted disk, and must be detected.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Message, MessageType, newMessage } from "../message.ts";
import { Group } from "../testing/group.ts";
import { EntryType, emptyConfState, noBytes, Role } from "../types.ts";

const diverged = { name: "LogMismatchError", kind: "diverged" };
const entry = (index: number, term: number) => ({ index, term, type: EntryType.normal, data: noBytes });

/** Returns node 2 as the leader of term 2, with entry 2 committed, and a way to send it a message. */
function electedLeader() {
  const group = new Group({ voters: 3 });
  group.elect(2);

  const node = group.node(2);
  const send = (type: MessageType, fields: Partial<Message>) =>
    node.step({ ...newMessage(type, 2n), from: 3n, term: 3, ...fields });
  return { node, send };
}

test("an append that would replace a committed entry is not acknowledged", () => {
  const append = { index: 1, logTerm: 1, entries: [entry(2, 3)] };
  assert.throws(() => electedLeader().send(MessageType.app, append), diverged);
});

test("an append whose previous entry conflicts with a committed one stops the node", () => {
  assert.throws(() => electedLeader().send(MessageType.app, { index: 2, logTerm: 3 }), diverged);
});

test("a snapshot whose last entry conflicts with a committed one stops the node", () => {
  const snapshot = { data: noBytes, metadata: { index: 2, term: 3, confState: emptyConfState() } };
  assert.throws(() => electedLeader().send(MessageType.snap, { snapshot }), diverged);
});

test("an append that repeats committed entries is accepted", () => {
  const { node, send } = electedLeader();
  send(MessageType.app, { index: 1, logTerm: 1, entries: [entry(2, 2), entry(3, 3)] });

  assert.equal(node.basicStatus().leader, 3n);
});

test("of two leaders of one term, the one with the higher ID stops", () => {
  const { node, send } = electedLeader();
  send(MessageType.heartbeat, { from: 3n, term: 2 });
  assert.equal(node.basicStatus().role, Role.leader);

  assert.throws(() => send(MessageType.heartbeat, { from: 1n, term: 2 }), diverged);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { isLocalType, isResponseType, MessageType, newMessage } from "./message.ts";

const namesOf = (has: (type: MessageType) => boolean) =>
  Object.entries(MessageType).flatMap(([name, type]) => (has(type) ? name : []));

test("timers, transport reports and storage messages are local, and so never accepted from the network", () => {
  const storage = ["storageAppend", "storageAppendResp", "storageApply", "storageApplyResp"];
  assert.deepEqual(namesOf(isLocalType), ["hup", "beat", "unreachable", "snapStatus", "checkQuorum", ...storage]);
});

test("the response types are those of etcd's Raft library", () => {
  const fromPeers = ["appResp", "voteResp", "heartbeatResp", "unreachable", "readIndexResp", "preVoteResp"];
  assert.deepEqual(namesOf(isResponseType), [...fromPeers, "storageAppendResp", "storageApplyResp"]);
});

test("a new message has no entries or responses, and is no rejection", () => {
  const { entries, responses, reject } = newMessage(MessageType.app, 2n);
  assert.deepEqual({ entries, responses, reject }, { entries: [], responses: [], reject: false });
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { raftpb } from "@etcd-ts/proto";
import { MessageType, newMessage } from "@etcd-ts/raft";
import type { PeerConnector } from "../ports/index.ts";
import { Pipeline } from "./pipeline.ts";
import { UrlPicker } from "./url-picker.ts";

test("heartbeats to an unresponsive peer use one connection and delay no other message, and only the newest is queued", async () => {
  const posts: { commit: number; fail(error: Error): void }[] = [];
  const request: PeerConnector["request"] = (_url, { body }) =>
    new Promise((_resolve, fail) => posts.push({ commit: raftpb.Message.decode(body as Uint8Array).commit, fail }));
  const self = { memberId: 1n, clusterId: 1n, version: "3.7.0", advertisePeerUrls: [] };
  const parts = { self, connector: { request } as PeerConnector, urls: new UrlPicker(["http://peer"]) };
  const pipeline = new Pipeline(parts, { onSent() {}, onFailed() {} });
  const push = (type: MessageType, commit: number) => assert.ok(pipeline.push({ ...newMessage(type, 2n), commit }));
  const commits = () => posts.map(({ commit }) => commit);
  const failPost = (at: number) => {
    posts[at]!.fail(new Error("timeout"));
    return nextTurn();
  };

  for (let commit = 1; commit <= 100; commit++) push(MessageType.heartbeat, commit);
  push(MessageType.app, 101);
  assert.deepEqual(commits(), [1, 101]);
  await failPost(0);
  assert.deepEqual(commits(), [1, 101, 100]);
  await failPost(2);
  push(MessageType.heartbeat, 102);
  assert.deepEqual(commits(), [1, 101, 100, 102]);
});

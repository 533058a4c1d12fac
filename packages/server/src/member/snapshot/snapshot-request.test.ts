import assert from "node:assert/strict";
import { test } from "node:test";
import { type Message, MessageType, newMessage } from "@etcd-ts/raft";
import type { Membership } from "../../state/membership/index.ts";
import { memberOf } from "../testing/scripted-peers.ts";
import { serveSnapshotRequest, snapshotRequest } from "./snapshot-request.ts";

/** Serves a request on member 1, which knows the members below 0x10 and is sending a snapshot to member 3. */
function serve(path: string) {
  const sent: Message[] = [];
  const membership = { member: (id: bigint) => (id < 0x10n ? memberOf(id) : undefined) } as Membership;
  const snapshots = { isSendingTo: (id: bigint) => id === 3n, send: (message: Message) => void sent.push(message) };

  const { status, body } = serveSnapshotRequest({ memberId: 1n, membership, snapshots }, path);
  return [status, new TextDecoder().decode(body), sent];
}

test("a member that asks for a snapshot gets one with term 1, unless one is on its way", () => {
  const { method, path } = snapshotRequest(0xan);
  assert.equal(`${method} ${path}`, "POST /raft/rebuild/a");

  assert.deepEqual(serve(path), [202, "", [{ ...newMessage(MessageType.snap, 0xan), from: 1n, term: 1 }]]);
  assert.deepEqual(serve("/raft/rebuild/3"), [202, "", []]);
});

test("no snapshot is sent to a stranger, to the member itself, or for a malformed ID", () => {
  for (const id of ["10", "1", "x", ""])
    assert.deepEqual(serve(`/raft/rebuild/${id}`), [404, "member not found in cluster\n", []]);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { membershippb, wrapInternalRequest } from "@etcd-ts/proto";
import { EntryType, type Message, MessageType, newMessage, noBytes } from "@etcd-ts/raft";
import { SnapshotFollowUp } from "./snapshot-follow-up.ts";

const goId = 2n;

function proposal(...entries: Uint8Array[]): Message {
  const entryOf = (data: Uint8Array) => ({ term: 0, index: 0, type: EntryType.normal, data });
  return { ...newMessage(MessageType.prop, 1n), from: goId, entries: entries.map(entryOf) };
}

function publication(memberId: bigint): Uint8Array {
  const request = { memberId, memberAttributes: { name: "go", clientUrls: [] } };
  const raw = membershippb.ClusterMemberAttrSetRequest.encode(request);
  return wrapInternalRequest({ headerId: 7n, field: "clusterMemberAttrSet", raw });
}

function fixture() {
  const proposed: (Message | "no-op")[] = [];
  const followUp = new SnapshotFollowUp({
    network: { releaseOf: (id) => ({ version: "3.7.5", isOurs: id !== goId }) },
    raft: { step: (messages) => void proposed.push(...messages) },
    proposeNoOp: () => void proposed.push("no-op"),
  });
  return { followUp, proposed };
}

test("the attributes that a Go member waits for are proposed again after its snapshot, but only once", () => {
  const { followUp, proposed } = fixture();
  const message = proposal(publication(goId));
  followUp.received([message, { ...newMessage(MessageType.heartbeatResp, 1n), from: goId }]);

  followUp.snapshotSent(goId);
  followUp.snapshotSent(goId);
  assert.deepEqual(proposed, [message, "no-op"]);
  assert.notEqual((proposed[0] as Message).entries[0], message.entries[0], "an entry of the log is not appended again");
});

const put = wrapInternalRequest({ headerId: 8n, field: "put", raw: noBytes });
const malformed = wrapInternalRequest({ headerId: 9n, field: "clusterMemberAttrSet", raw: Uint8Array.of(0xff) });
for (const [what, message] of [
  ["a write", proposal(put)],
  ["a write together with attributes", proposal(publication(goId), put)],
  ["another member's attributes", proposal(publication(3n))],
  ["malformed attributes", proposal(malformed)],
] as const)
  test(`a proposal of ${what} is never repeated`, () => {
    const { followUp, proposed } = fixture();
    followUp.received([proposal(publication(goId)), message]);
    followUp.snapshotSent(goId);
    assert.deepEqual(proposed, ["no-op"]);
  });

test("attributes from before a leader change are not repeated", () => {
  const { followUp, proposed } = fixture();
  followUp.received([proposal(publication(goId))]);
  followUp.leaderChanged();
  followUp.snapshotSent(goId);
  assert.deepEqual(proposed, ["no-op"]);
});

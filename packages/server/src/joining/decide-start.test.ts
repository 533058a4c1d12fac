import assert from "node:assert/strict";
import { test } from "node:test";
import { decideStart, type StartView } from "./decide-start.ts";
import { type PeerStatus, type StatusResponse, statusOf } from "./protocol.ts";

const participant = (id: string) => ({ id, name: id, peerUrls: [`http://${id}:2380`] });
const emptyIds = ["a", "b", "c"];

function response(id: string, fields: Partial<PeerStatus> = {}): StatusResponse {
  const status = statusOf({ state: "empty", self: participant(id), bootstrapExpect: 3, emptyIds, ...fields });
  return { url: `http://${id}:2380`, status, hasResponded: true };
}

function kindOf(last: StatusResponse, view: Partial<StartView> = {}): string {
  const responses = [response("b"), last];
  return decideStart({ self: participant("a"), bootstrapExpect: 3, hasOldData: false, responses, ...view }).kind;
}

test("only the member with the lowest name bootstraps", () => {
  assert.equal(kindOf(response("c")), "bootstrap");
  assert.equal(kindOf(response("a"), { self: participant("c") }), "wait");
});

test("an empty peer that has not seen the same IDs blocks the bootstrap, because it may be adopting an earlier one", () => {
  assert.equal(kindOf(response("c", { emptyIds: [] })), "wait");
  assert.equal(kindOf(response("c", { emptyIds: ["b", "c", "f"] })), "wait");
});

test("an earlier release, old data or another --bootstrap-expect blocks the bootstrap", () => {
  assert.equal(kindOf({ url: "http://c:2380", error: "HTTP 404", hasResponded: true }), "wait");
  assert.equal(kindOf(response("c", { state: "removed" })), "wait");
  assert.equal(kindOf(response("c"), { hasOldData: true }), "wait");
  assert.equal(kindOf(response("c", { bootstrapExpect: 0 })), "wait");
});

test("a member joins only if the listed peers name one cluster, and only under an unused ID", () => {
  const leader = { state: "member", clusterId: "1", isLeader: true } as const;
  assert.equal(kindOf(response("c", leader)), "join");
  assert.equal(kindOf(response("c", { ...leader, hasRequesterServed: true })), "newId");
  const responses = [response("b", { state: "member", clusterId: "2" }), response("c", leader)];
  assert.equal(kindOf(response("c"), { responses }), "wait");
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { Request } from "@etcd-ts/proto";
import { PendingRequests, RequestIds } from "./pending-requests.ts";

function collect() {
  const seen: string[] = [];
  const done = (name: string) => (error: Error | undefined, response: unknown) =>
    void seen.push(`${name}:${error?.message ?? String(response)}`);
  return { seen, done };
}

test("settle() completes a proposal once", () => {
  const { seen, done } = collect();
  const pending = new PendingRequests({ timeoutMs: 100, countMax: 10 });
  pending.add(1n, { done: done("a"), nowMs: 3, field: "put" });
  assert.equal(pending.settle(1n, { error: undefined, response: "x" }), 3);
  assert.equal(pending.settle(1n, { error: undefined, response: "y" }), undefined);
  assert.deepEqual(seen, ["a:x"]);
});

test("expire() fails only the proposals that are past their deadline", () => {
  const { seen, done } = collect();
  const pending = new PendingRequests({ timeoutMs: 100, countMax: 10 });
  pending.add(1n, { done: done("old"), nowMs: 0 });
  pending.add(2n, { done: done("young"), nowMs: 50 });
  assert.equal(
    pending.expire(100, ({ id, startedMs }) => new Error(`late ${id} from ${startedMs}`)),
    1,
  );
  assert.deepEqual(seen, ["old:late 1 from 0"]);
  assert.equal(pending.count, 1);
});

test("PendingRequests is full at countMax proposals, and failAll() fails and removes all of them", () => {
  const { seen, done } = collect();
  const pending = new PendingRequests({ timeoutMs: 100, countMax: 2 });
  pending.add(1n, { done: done("a"), nowMs: 0 });
  pending.add(2n, { done: done("b"), nowMs: 0 });
  assert.equal(pending.full, true);
  pending.failAll(() => new Error("stopped"));
  assert.deepEqual(seen, ["a:stopped", "b:stopped"]);
  assert.equal(pending.full, false);
});

test("add() rejects an ID that is already pending", () => {
  const pending = new PendingRequests({ timeoutMs: 100, countMax: 2 });
  pending.add(1n, { done() {}, nowMs: 0 });
  assert.throws(() => pending.add(1n, { done() {}, nowMs: 0 }), /already waiting/);
});

test("a request ID has etcd's layout: two bytes of the member's ID, five of the start time, and a counter", () => {
  const ids = new RequestIds({ memberId: 0xab_1234n, wallMs: 0x1_56_789a_bcde });
  assert.deepEqual([ids.next(), ids.next()], [0x1234_5678_9abc_de01n, 0x1234_5678_9abc_de02n]);
});

test("a v2 request is reused only for the very bytes that were proposed, and has no response time", () => {
  const pending = new PendingRequests({ timeoutMs: 100, countMax: 2 });
  const v2 = { data: Uint8Array.of(1), request: Request.create({}) };
  pending.add(1n, { done() {}, nowMs: 0, v2 });
  pending.add(2n, { done() {}, nowMs: 0 });

  assert.equal(pending.requestOf(1n, v2.data), v2.request);
  assert.equal(pending.requestOf(1n, v2.data.slice()), undefined);
  for (const id of [2n, 3n]) assert.equal(pending.requestOf(id, v2.data), undefined);
  assert.equal(pending.settle(1n, { error: undefined, response: undefined }), undefined);
});

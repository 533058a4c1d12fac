import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseTimeToLiveResponse, RangeRequest, RequestOp, SortTarget, TxnRequest } from "@etcd-ts/proto";
import type { AnyCall } from "../../sim/index.ts";
import { forgetEtcdsMistake, panickedAfterRemoval, withoutEtcdsMistakes } from "./etcd-mistakes.ts";

function told(ttl: number): AnyCall {
  const response = LeaseTimeToLiveResponse.create({ id: 7n, ttl, grantedTtl: 3 });
  return { kind: "timeToLive", response, error: undefined } as unknown as AnyCall;
}

test("forgetEtcdsMistake() turns a response with an unlimited TTL for a 3 s lease into an error, and keeps other responses", () => {
  const endless = told(9_223_372_036);
  const usual = told(2);
  const over = told(-1);
  for (const call of [endless, usual, over]) forgetEtcdsMistake(call);
  assert.equal(endless.response, undefined);
  assert.match(endless.error!, /does not know its leases/);
  for (const call of [usual, over]) assert.ok(call.response !== undefined && call.error === undefined);
});

test("a range without an end is sorted by key, also in a transaction, because Go reorders ties among 13 keys", () => {
  const byVersion = (rangeEnd: Uint8Array) =>
    RangeRequest.create({ key: Uint8Array.of(0), rangeEnd, sortTarget: SortTarget.VERSION });
  const open = byVersion(Uint8Array.of(0));
  const nested = byVersion(Uint8Array.of(0));
  const bounded = byVersion(Uint8Array.of(98));

  withoutEtcdsMistakes({ kind: "range", request: open });
  withoutEtcdsMistakes({ kind: "range", request: bounded });
  const success = [RequestOp.create({ requestRange: nested })];
  withoutEtcdsMistakes({ kind: "txn", request: TxnRequest.create({ success }) });

  assert.deepEqual(
    [open.sortTarget, nested.sortTarget, bounded.sortTarget],
    [SortTarget.KEY, SortTarget.KEY, SortTarget.VERSION],
  );
});

test("only a panic that follows the member's removal is Go's known mistake", () => {
  const removal = "E | etcdserver: the member has been permanently removed from the cluster\n";
  const panic = "panic: runtime error: invalid memory address or nil pointer dereference\n";

  assert.deepEqual([removal + panic, panic + removal, panic, removal].map(panickedAfterRemoval), [
    true,
    false,
    false,
    false,
  ]);
});

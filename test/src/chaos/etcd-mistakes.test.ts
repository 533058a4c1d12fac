import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseTimeToLiveResponse } from "@etcd-ts/proto";
import type { AnyCall } from "../sim/index.ts";
import { forgetEtcdsMistake } from "./etcd-mistakes.ts";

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

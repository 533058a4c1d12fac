import assert from "node:assert/strict";
import { test } from "node:test";
import type { CallOptions, EtcdClient } from "@etcd-ts/client";
import { Metadata } from "@etcd-ts/wire";
import { Identities } from "./identities.ts";

/** Uses a token at the given times, and returns the calls that the proxy has made by itself, as "seconds endpoint". */
function refreshesOf(token: string, seconds: readonly number[]): string[] {
  const calls: string[] = [];
  let nowMs = 0;
  const client = {
    endpoints: ["a", "b"],
    as: () => client,
    call(_method: unknown, _request: unknown, { endpoint }: CallOptions) {
      calls.push(`${nowMs / 1000} ${endpoint}`);
      return Promise.reject(new Error("the member is down"));
    },
  };

  const identities = new Identities(client as unknown as EtcdClient, { nowMs: () => nowMs });
  for (const second of seconds) {
    nowMs = second * 1000;
    identities.of(Metadata.of([["token", token]]));
  }
  return calls;
}

test("a simple token that is in use is presented to every member, at most every 30 s", () => {
  assert.deepEqual(refreshesOf("secret.12", [0, 29, 30, 59, 200]), ["30 a", "30 b", "200 a", "200 b"]);
});

test("a client with a JWT or without a token causes no further calls", () => {
  for (const token of ["header.claims.signature", ""]) assert.deepEqual(refreshesOf(token, [0, 200]), []);
});

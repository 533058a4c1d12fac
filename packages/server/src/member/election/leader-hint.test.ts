import assert from "node:assert/strict";
import { test } from "node:test";
import { ResponseHeader } from "@etcd-ts/proto";
import { createLeaderHint } from "./leader-hint.ts";

test("the leader is omitted while there is none, and by a member that reports 3.4", () => {
  const current = createLeaderHint("3.7.1");
  const old = createLeaderHint("3.4.23");
  assert.deepEqual([current(7n), current(0n), old(7n)], [7n, undefined, undefined]);
});

test("the leader is field 5 of the header, and has no property if it is absent", () => {
  assert.deepEqual([...ResponseHeader.encode(ResponseHeader.create({ leaderId: 7n }))], [0x28, 7]);
  assert.equal("leaderId" in ResponseHeader.decode(new Uint8Array(0)), false);
});

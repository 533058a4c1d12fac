import assert from "node:assert/strict";
import { test } from "node:test";
import { ResponseHeader } from "@etcd-ts/proto";
import { createLeaderHint } from "./leader-hint.ts";

test("the leader hint is omitted while there is no leader, and by a member that reports version 3.4", () => {
  const current = createLeaderHint("3.7.1");
  const old = createLeaderHint("3.4.23");
  assert.deepEqual([current(7n), current(0n), old(7n)], [7n, undefined, undefined]);
});

test("leaderId is field 5 of ResponseHeader, and a header that is decoded without it has no such property", () => {
  assert.deepEqual([...ResponseHeader.encode(ResponseHeader.create({ leaderId: 7n }))], [0x28, 7]);
  assert.equal("leaderId" in ResponseHeader.decode(new Uint8Array(0)), false);
});

test("3.5 is the first version that gives the leader hint", () => {
  assert.equal(createLeaderHint("3.5.0")(7n), 7n);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { noBytes } from "@etcd-ts/raft";
import { changeEntry, emptyEntry, v2Entry, v3Entry } from "../testing/log-entries.ts";
import { isExemptEntry } from "./pause-exemptions.ts";

test("logins, a member's start and membership changes pass a pause of writes", () => {
  for (const field of ["authenticate", "clusterMemberAttrSet", "clusterVersionSet"] as const)
    assert.ok(isExemptEntry(v3Entry(field)));
  assert.ok(isExemptEntry(changeEntry({ type: 1, nodeId: 2n, context: noBytes })));
});

test("writes and entries that cannot be decoded do not pass a pause of writes", () => {
  const garbled = { ...emptyEntry, data: Uint8Array.of(0xff) };
  assert.deepEqual([v3Entry("put"), v2Entry("PUT", "/1/a"), garbled].map(isExemptEntry), [false, false, false]);
});

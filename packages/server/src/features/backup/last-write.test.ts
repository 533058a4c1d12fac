import assert from "node:assert/strict";
import { test } from "node:test";
import { type InternalRequestField, wrapInternalRequest } from "@etcd-ts/proto";
import { EntryType, noBytes } from "@etcd-ts/raft";
import type { Heartbeat } from "./archive/index.ts";
import { LastWrite } from "./last-write.ts";

function entry(index: number, field: InternalRequestField) {
  return { term: 2, index, type: EntryType.normal, data: wrapInternalRequest({ headerId: 1n, field, raw: noBytes }) };
}

const reporting = (index: number) => ({ applied: { index }, lastWrite: { index: 3, timeMs: 30 } }) as Heartbeat;

test("revocations and compactions are no writes, and a cluster in its first term has none", () => {
  const last = new LastWrite({ applied: 4, term: 1 });
  last.applied([entry(5, "leaseRevoke"), entry(6, "compaction")], 60);
  assert.equal(last.after(undefined, undefined, 99).index, 0);

  last.applied([entry(7, "leaseGrant"), entry(8, "leaseRevoke")], 80);
  assert.deepEqual(last.after(undefined, undefined, 99), { index: 7, timeMs: 80 });
});

test("entries before a restart or a snapshot count as writes, unless a heartbeat describes them", () => {
  const last = new LastWrite({ applied: 10, term: 2 });
  assert.deepEqual(last.after(reporting(10), undefined, 99), { index: 3, timeMs: 30 });
  assert.deepEqual(last.after(reporting(9), undefined, 99), { index: 10, timeMs: 99 });

  last.applied([entry(21, "compaction")], 60);
  assert.deepEqual(last.after(reporting(10), { index: 20, revision: 1, timeMs: 50 }, 99), { index: 20, timeMs: 50 });
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { buckets } from "../../ports/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { readConfState, writeConfState } from "./conf-state-record.ts";

test("the ConfState is stored as etcd's JSON, including IDs beyond 2^53", () => {
  const backend = new MemoryBackend();
  assert.equal(readConfState(backend), undefined);
  const confState = {
    voters: [1n, 0xffff_ffff_ffff_fff0n],
    learners: [3n],
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  };
  writeConfState(backend, confState);
  const stored = backend.get(buckets.meta, new TextEncoder().encode("confState"));
  assert.equal(
    new TextDecoder().decode(stored),
    '{"voters":[1,18446744073709551600],"learners":[3],"auto_leave":false}',
  );
  assert.deepEqual(readConfState(backend), confState);
});

test("a joint configuration is stored with etcd's field names", () => {
  const backend = new MemoryBackend();
  const confState = { voters: [], learners: [], votersOutgoing: [1n, 2n], learnersNext: [2n], autoLeave: true };
  writeConfState(backend, confState);

  const stored = new TextDecoder().decode(backend.get(buckets.meta, new TextEncoder().encode("confState")));
  assert.equal(stored, '{"voters_outgoing":[1,2],"learners_next":[2],"auto_leave":true}');
  assert.deepEqual(readConfState(backend), confState);
});

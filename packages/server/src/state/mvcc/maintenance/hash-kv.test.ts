import assert from "node:assert/strict";
import { test } from "node:test";
import { DeleteRangeRequest, PutRequest } from "@etcd-ts/proto";
import { silentLogger } from "../../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../../ports/testing/index.ts";
import { MemoryBackend } from "../../../storage/backend/testing/index.ts";
import { applyDeleteRange, applyPut, type HashKv, isFailure, type LeaseAttachments, MvccStore } from "../index.ts";

const leases: LeaseAttachments = { exists: () => true, attach() {}, detach() {} };
const bytes = (text: string) => new TextEncoder().encode(text);

function openStore() {
  const clock = new FakeClock();
  const parts = { backend: new MemoryBackend(), clock, log: silentLogger, metrics: new RecordedMetrics() };
  return { clock, store: MvccStore.open(parts) };
}

/** Applies the same writes that produced the etcd 3.4.23 hashes recorded below. */
function fill(store: MvccStore): void {
  for (const [key, value] of ["a=1", "b=2", "a=3", "c=4"].map((pair) => pair.split("="))) {
    applyPut(store, PutRequest.create({ key: bytes(key!), value: bytes(value!) }), { leases });
  }
  applyDeleteRange(store, DeleteRangeRequest.create({ key: bytes("b") }), { leases });
  applyPut(store, PutRequest.create({ key: bytes("b"), value: bytes("5") }), { leases });
}

test("hashKv() equals the hashes etcd 3.4.23 gave for the same changes, before and after a compaction", async () => {
  const { clock, store } = openStore();
  fill(store);
  const recorded: Record<number, number> = {
    2: 2587454935,
    3: 1827592406,
    4: 2069675932,
    5: 537724440,
    6: 1227893474,
    7: 234963502,
  };
  for (const [revision, hash] of Object.entries(recorded)) {
    const found = await store.hashKv(Number(revision));
    assert.ok(!isFailure(found));
    assert.equal(found.hash, hash);
    assert.equal(found.compactRevision, -1);
  }
  store.compact(5);
  for (const compacted of [false, true]) {
    if (compacted) clock.advance(1000);
    const found = await store.hashKv(0);
    assert.deepEqual(found, { hash: 2700477971, hashRevision: 7, currentRevision: 7, compactRevision: 5 });
  }
});

test("hashKv() equals etcd's when a compaction leaves no keys, or none that is visible at the hashed revision", async () => {
  const { clock, store } = openStore();
  const put = (key: string) => applyPut(store, PutRequest.create({ key: bytes(key), value: bytes("1") }), { leases });
  const remove = (key: string) => applyDeleteRange(store, DeleteRangeRequest.create({ key: bytes(key) }), { leases });
  // The hashes that etcd 3.4.23 returned after each step, with its compactions complete.
  const steps: [() => unknown, number][] = [
    [() => put("a"), 2587454935],
    [() => store.compact(2), 2587454935],
    [() => remove("a"), 3520211144],
    [() => store.compact(3), 1084519789],
    [() => put("b"), 3584256279],
    [() => remove("b"), 789700534],
    [() => store.compact(5), 1084519789],
  ];
  for (const [step, hash] of steps) {
    step();
    for (const waitMs of [0, 1000]) {
      clock.advance(waitMs);
      const found = await store.hashKv(0);
      assert.ok(!isFailure(found));
      assert.equal(found.hash, hash);
    }
  }
});

test("hashKv() at the compacted revision returns the same hash as etcd 3.7.1, and rejects earlier and future revisions", async () => {
  // Go etcd returns these hashes only after a restart. Until then it repeats the hash from before the compaction.
  for (const [compacted, hash] of [
    [5, 2788028894],
    [6, 30387960],
  ] as const) {
    const { store } = openStore();
    fill(store);
    store.compact(compacted);
    const found = await store.hashKv(compacted);
    assert.deepEqual(found, { hash, hashRevision: compacted, currentRevision: 7, compactRevision: compacted });
    assert.deepEqual(await store.hashKv(compacted - 1), { error: "compacted" });
    assert.deepEqual(await store.hashKv(8), { error: "futureRevision" });
  }
});

test("hashKv() at a compacted revision returns the hash that the compaction cached, for the newest ten compactions", async () => {
  const { clock, store } = openStore();
  fill(store);
  const taken: HashKv[] = [];
  for (let n = 0; n < 12; n++) {
    applyPut(store, PutRequest.create({ key: bytes("a"), value: bytes(`${n}`) }), { leases });
    const revision = store.currentRevision - 1;
    const before = await store.hashKv(revision);
    assert.ok(!isFailure(before));
    store.compact(revision);
    clock.advance(1000);
    assert.deepEqual(await store.hashKv(revision), before);
    taken.unshift(before);
  }
  const withoutCurrent = ({ hash, hashRevision, compactRevision }: HashKv) => ({ hash, hashRevision, compactRevision });
  assert.deepEqual(store.compactionHashes.map(withoutCurrent), taken.slice(0, 10).map(withoutCurrent));
  assert.deepEqual(await store.hashKv(taken[10]!.hashRevision), { error: "compacted" });
});

test("hashKv() returns the same hash before and after a compaction runs, even if the compacted revision both deletes and puts the same key", async () => {
  const { clock, store } = openStore();
  fill(store);
  store.write(leases, (txn) => {
    txn.deleteRange({ start: bytes("a"), end: undefined });
    txn.put(bytes("b"), { value: bytes("6"), lease: 0n });
  });
  applyDeleteRange(store, DeleteRangeRequest.create({ key: bytes("b") }), { leases });
  const compacted = store.currentRevision - 1;
  store.compact(compacted);
  const before = await store.hashKv(0);
  clock.advance(1000);
  assert.deepEqual(await store.hashKv(0), before);
});

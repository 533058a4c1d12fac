import assert from "node:assert/strict";
import { test } from "node:test";
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from "@etcd-ts/proto";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../ports/testing/index.ts";
import { MemoryBackend, MemoryDisk } from "../../storage/backend/testing/index.ts";
import { applyDeleteRange, applyPut, applyTxn, type LeaseAttachments, MvccStore, TxnReading } from "./index.ts";

const leases: LeaseAttachments = { exists: () => true, attach() {}, detach() {} };
const bytes = (text: string) => new TextEncoder().encode(text);
const key = bytes("key");
const prefix = { key: bytes("k"), rangeEnd: bytes("l") };

/**
 * Runs `call` on a new store, and returns how much it adds to the range, put, delete, transaction and put size metrics.
 */
function counted(call: (store: MvccStore) => unknown): number[] {
  const metrics = new RecordedMetrics();
  const backend = new MemoryBackend({ disk: new MemoryDisk() });
  const store = MvccStore.open({ backend, clock: new FakeClock(), log: silentLogger, metrics });
  const names = ["mvcc_range_total", "mvcc_put_total", "mvcc_delete_total", "mvcc_txn_total"];
  const read = () => [
    ...names.map((name) => metrics.value(`etcd_${name}`)!),
    metrics.value("etcd_debugging_mvcc_total_put_size_in_bytes")!,
  ];
  for (const name of ["key", "key2"])
    applyPut(store, PutRequest.create({ key: bytes(name), value: bytes("v") }), { leases });
  const before = read();
  call(store);
  return read().map((value, i) => value - before[i]!);
}

test("the metrics count a put with the bytes of its key and value, and with prevKv also a range and a transaction", () => {
  const put = PutRequest.create({ key, value: bytes("12345") });
  assert.deepEqual(
    counted((store) => applyPut(store, put, { leases })),
    [0, 1, 0, 0, 8],
  );
  assert.deepEqual(
    counted((store) => applyPut(store, { ...put, prevKv: true }, { leases })),
    [1, 1, 0, 1, 8],
  );
});

test("the metrics count a DeleteRange as one delete, however many keys it removes", () => {
  const remove = (request: Partial<DeleteRangeRequest>) =>
    counted((store) => applyDeleteRange(store, DeleteRangeRequest.create(request), { leases }));
  assert.deepEqual(remove(prefix), [0, 0, 1, 0, 0]);
  assert.deepEqual(remove({ key: bytes("none") }), [0, 0, 1, 0, 0]);
  assert.deepEqual(remove({ ...prefix, prevKv: true }), [1, 0, 1, 1, 0]);
});

test("the metrics count each compare as a range, and a Txn with several operations as one transaction", () => {
  const compare = [Compare.create({ ...prefix, target: CompareTarget.MOD, result: CompareResult.GREATER })];
  const requestRange = RangeRequest.create({ key });
  const requestPut = PutRequest.create({ key, value: key });
  const reads = TxnRequest.create({ compare, success: [RequestOp.create({ requestRange })] });
  assert.deepEqual(
    counted((store) => TxnReading.open(store, reads)),
    [2, 0, 0, 1, 0],
  );
  const writes = { ...reads, success: [...reads.success, RequestOp.create({ requestPut })] };
  assert.deepEqual(
    counted((store) => applyTxn(store, writes, { leases })),
    [2, 1, 0, 1, 6],
  );
});

test("range() and openRange() each count as one range in the metrics", () => {
  assert.deepEqual(
    counted((store) => store.range(RangeRequest.create({ key }))),
    [1, 0, 0, 0, 0],
  );
  assert.deepEqual(
    counted((store) => store.openRange(RangeRequest.create(prefix))),
    [1, 0, 0, 0, 0],
  );
});

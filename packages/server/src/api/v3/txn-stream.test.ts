import assert from "node:assert/strict";
import { test } from "node:test";
import { DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, raw, TxnRequest } from "@etcd-ts/proto";
import type { UnaryCall } from "@etcd-ts/wire";
import fc from "fast-check";
import { joined } from "../../lib/bytes.ts";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../ports/testing/index.ts";
import { applyPut, applyTxn, checkTxn, deferReads, isFailure, MvccStore } from "../../state/mvcc/index.ts";
import { MemoryBackend, MemoryDisk } from "../../storage/backend/testing/index.ts";
import { TxnStream } from "./txn-stream.ts";

const leases = { exists: () => true, attach() {}, detach() {} };
const key = fc.integer({ min: 1, max: 8 }).map((byte) => Uint8Array.of(byte));
const put = key.map((one) => RequestOp.create({ requestPut: PutRequest.create({ key: one, value: one }) }));
const remove = key.map((one) => RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key: one }) }));
const range = fc
  .record({ key, rangeEnd: key, limit: fc.nat(3), revision: fc.constantFrom(0, 0, 3), keysOnly: fc.boolean() })
  .chain((fields) => fc.constantFrom(fields, { ...fields, sortOrder: 2 as const, sortTarget: 3 as const }))
  .map((fields) => RequestOp.create({ requestRange: RangeRequest.create(fields) }));
const operations = fc.array(fc.oneof(put, remove, range, range), { maxLength: 5 });
const nested = operations.map((success) => RequestOp.create({ requestTxn: TxnRequest.create({ success }) }));
const request = fc.tuple(operations, nested, operations).map((all) => TxnRequest.create({ success: all.flat() }));

function filledStore(): MvccStore {
  const backend = new MemoryBackend({ disk: new MemoryDisk() });
  const store = MvccStore.open({ backend, clock: new FakeClock(), log: silentLogger, metrics: new RecordedMetrics() });
  for (const byte of [2, 3, 5, 6]) applyPut(store, PutRequest.create({ key: Uint8Array.of(byte) }), { leases });
  return store;
}

test("a Txn response whose ranges are deferred until after later writes equals the response that is built immediately", () => {
  let deferredCount = 0;
  const property = fc.property(request, (txn) => {
    fc.pre(checkTxn(txn, { maxTxnOps: 128, lenientFromKey: true, lenientSort: false }) === undefined);
    const store = filledStore();
    const expected = applyTxn(filledStore(), txn, { leases });
    const applied = applyTxn(store, txn, { leases, defersRanges: true });
    assert.ok(!isFailure(expected) && !isFailure(applied));
    const { deferred, header } = applied.response;
    if (deferred === undefined) return assert.deepEqual(applied.response, expected.response);
    deferredCount++;
    const stream = new TxnStream(store, deferred, header!);
    for (const byte of [1, 3, 4, 6]) applyPut(store, PutRequest.create({ key: Uint8Array.of(byte) }), { leases });
    while (!stream.measure());
    assert.deepEqual([...stream.encode()], [...raw.TxnResponseRaw.encode(expected.response)]);
  });
  fc.assert(property, { numRuns: 200 });
  assert.ok(deferredCount > 80, String(deferredCount));
});

test("a streamed Txn response is written in pieces of about one slice, however many ranges it has", () => {
  const store = filledStore();
  const keys = Array.from({ length: 126 }, (_, index) => Uint8Array.of(10 + index));
  for (const one of keys)
    applyPut(store, PutRequest.create({ key: one, value: new Uint8Array(10_000).fill(one[0]!) }), { leases });
  const ranges = keys.map((one) => RangeRequest.create({ key: one }));
  ranges.splice(60, 0, RangeRequest.create({ key: keys[0]!, rangeEnd: keys[40]! }));
  const txn = TxnRequest.create({ success: ranges.map((requestRange) => RequestOp.create({ requestRange })) });
  const expected = applyTxn(store, txn, { leases });
  const parts = deferReads(store, txn);
  assert.ok(!isFailure(expected) && !isFailure(parts));

  const written: Uint8Array[] = [];
  const pieces = { write: (piece: Uint8Array) => written.push(piece.slice()) > 0 };
  const call = { replyInPieces: () => pieces } as unknown as UnaryCall;
  Array.from(new TxnStream(store, parts, expected.response.header!).send(call));

  assert.deepEqual(joined(written), raw.TxnResponseRaw.encode(expected.response));
  assert.ok(written.length <= 30, `${written.length} writes`);
  assert.ok(written.every((piece) => piece.length <= 140 * 1024));
});

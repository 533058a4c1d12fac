import assert from "node:assert/strict";
import { test } from "node:test";
import { DeleteRangeRequest, PutRequest, RequestOp, TxnRequest, wrapInternalRequest } from "@etcd-ts/proto";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../testing/index.ts";
import { MemoryGuard } from "./memory-guard.ts";
import { ProposalBudget } from "./proposal-budget.ts";

const mebibyte = 1024 * 1024;

/** A guard over a process with a limit of 100 MiB, whose use the test sets in MiB. */
function fixture() {
  const use = { live: 10, garbage: 0, mapped: 0, buffers: 0, heapShare: 0, collections: 0 };
  const memory = {
    limitBytes: 100 * mebibyte,
    measure: () => ({
      anonymousBytes: (use.live + use.garbage) * mebibyte,
      mappedBytes: use.mapped * mebibyte,
      bufferBytes: use.buffers * mebibyte,
      heapShare: use.heapShare,
    }),
    collect: () => void Object.assign(use, { garbage: 0, collections: use.collections + 1 }),
    releaseMappedPages: () => void Object.assign(use, { mapped: 0 }),
  };
  const clock = new FakeClock();
  const guard = new MemoryGuard({ memory, clock, log: silentLogger, metrics: new RecordedMetrics() });
  guard.start();
  const after = (changes: Partial<typeof use>, ms = 100) => {
    Object.assign(use, changes);
    clock.advance(ms);
    return [guard.admits("write", "small"), guard.admits("read", "large")];
  };
  return { use, guard, after };
}

test("garbage and mapped pages are released, and reject nothing", () => {
  const { use, after } = fixture();
  assert.deepEqual(after({ garbage: 80 }), [true, true]);
  assert.deepEqual(after({ mapped: 80 }), [true, true]);
  assert.deepEqual([use.garbage, use.mapped], [0, 0]);
});

test("large requests are rejected first, then small ones, and both pass again once the memory is garbage", () => {
  const { after } = fixture();
  assert.deepEqual(after({ live: 75 }), [true, false]);
  assert.deepEqual(after({ live: 85 }), [false, false]);
  assert.deepEqual(after({ live: 10, garbage: 75 }, 1100), [true, true]);
});

test("a nearly full JavaScript heap sheds load although the process is far below its limit", () => {
  assert.deepEqual(fixture().after({ heapShare: 0.95 }), [false, false]);
});

test("steady use is not collected again and again", () => {
  const { use, after } = fixture();
  after({ live: 65 }, 60_000);
  assert.equal(use.collections, 1);
});

test("a burst of allocation sheds connections without waiting for a timer", () => {
  const { use, guard } = fixture();
  const limits: number[] = [];
  guard.watch({ shed: (bytesMax) => limits.push(bytesMax) });
  use.buffers = 20;
  guard.allocated(20 * mebibyte);
  assert.deepEqual(limits, [12.5 * mebibyte]);
});

test("large pending writes are bounded, leave room for small ones, and never keep out deletes", () => {
  const { guard, after } = fixture();
  const budget = new ProposalBudget(guard);
  const admit = (field: "put" | "deleteRange", bytes: number) =>
    budget.admit({ field, data: new Uint8Array(bytes) }, 0, () => {});
  const pending = Array.from({ length: 10 }, () => admit("put", mebibyte)).filter((done) => done !== undefined);
  assert.equal(pending.length, 7);
  assert.ok(admit("put", 100));
  pending[0]!(undefined, undefined);
  assert.ok(admit("put", mebibyte));
  after({ live: 90 });
  assert.equal(admit("put", 100), undefined);
  assert.ok(admit("deleteRange", 100));
  const admitTxn = (operation: Partial<RequestOp>) => {
    const raw = TxnRequest.encode(TxnRequest.create({ failure: [RequestOp.create(operation)] }));
    return budget.admit({ field: "txn", data: wrapInternalRequest({ headerId: 1n, field: "txn", raw }) }, 0, () => {});
  };
  assert.ok(admitTxn({ requestDeleteRange: DeleteRangeRequest.create() }));
  assert.equal(admitTxn({ requestPut: PutRequest.create() }), undefined);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { DeleteRangeRequest, PutRequest, RequestOp, services, TxnRequest } from "@etcd-ts/proto";
import { Admission, type ClientRequest, isDelay } from "../../member/index.ts";
import { type HttpRequest, silentLogger } from "../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../ports/testing/index.ts";
import { type CompactableHistory, MemoryGuard } from "./memory-guard.ts";
import { limitPendingWrites, takesUploads } from "./proposal-budget.ts";

const mebibyte = 1024 * 1024;

/**
 * Returns a MemoryGuard for a fake process with a limit of 100 MiB. The test sets the memory usage, in MiB, through
 * `use`.
 */
function fixture(history?: CompactableHistory) {
  const use = { live: 10, garbage: 0, young: 0, mapped: 0, buffers: 0, heapShare: 0, collections: 0 };
  const memory = {
    limitBytes: 100 * mebibyte,
    measure: () => ({
      anonymousBytes: (use.live + use.garbage + use.young) * mebibyte,
      mappedBytes: use.mapped * mebibyte,
      bufferBytes: use.buffers * mebibyte,
      heapShare: use.heapShare,
    }),
    collect: () => void Object.assign(use, { garbage: 0, young: 0, collections: use.collections + 1 }),
    collectYoung: () => void Object.assign(use, { young: 0 }),
    releaseMappedPages: () => void Object.assign(use, { mapped: 0 }),
  };
  const clock = new FakeClock();
  const guard = new MemoryGuard({ memory, clock, log: silentLogger, metrics: new RecordedMetrics() }, history);
  guard.start();
  const after = (changes: Partial<typeof use>, ms = 100) => {
    Object.assign(use, changes);
    clock.advance(ms);
    return [guard.hasRoomFor("small"), guard.hasRoomFor("large")];
  };
  return { use, guard, after };
}

test("garbage and mapped pages are released without rejecting any request", () => {
  const { use, after } = fixture();
  assert.deepEqual(after({ garbage: 80 }), [true, true]);
  assert.deepEqual(after({ mapped: 80 }), [true, true]);
  assert.deepEqual([use.garbage, use.mapped], [0, 0]);
});

test("as memory fills up, large requests are held back before small ones, and both pass again after garbage collection", () => {
  const { after } = fixture();
  assert.deepEqual(after({ live: 75 }), [true, false]);
  assert.deepEqual(after({ live: 85 }), [false, false]);
  assert.deepEqual(after({ live: 10, garbage: 75 }, 1100), [true, true]);
});

test("requests are held back if the JavaScript heap is nearly full, even if the process is far below its memory limit", () => {
  assert.deepEqual(fixture().after({ heapShare: 0.95 }), [false, false]);
});

test("steady memory use does not trigger repeated garbage collections", () => {
  const { use, after } = fixture();
  after({ live: 65 }, 60_000);
  assert.equal(use.collections, 1);
});

test("the memory that a compaction has freed is collected before it can cause another compaction", () => {
  let freedRevision = 0;
  const shown = new Set<number>();
  const { use, after } = fixture({ freedRevision: () => freedRevision, fit: ({ usedBytes }) => shown.add(usedBytes) });
  after({ live: 66 });

  shown.clear();
  freedRevision = 5;
  after({ live: 61, garbage: 5 }, 5_000);

  assert.deepEqual([[...shown], use.collections], [[61 * mebibyte], 2]);
});

test("young-generation garbage is freed without a full garbage collection", () => {
  const { use, after } = fixture();
  assert.deepEqual(after({ young: 80 }), [true, true]);
  assert.deepEqual([use.young, use.collections], [0, 0]);
  assert.deepEqual(after({ young: 10, garbage: 70 }), [true, true]);
  assert.equal(use.collections, 1);
});

test("after a burst of buffer allocations, MemoryGuard makes connections shed their buffers at once, without waiting for its timer", () => {
  const { use, guard } = fixture();
  const limits: number[] = [];
  guard.watch({ shed: (bytesMax) => limits.push(bytesMax) });
  use.buffers = 20;
  guard.allocated(20 * mebibyte);
  assert.deepEqual(limits, [12.5 * mebibyte]);
});

/**
 * Returns functions that submit a write to the guard's admission check, and return an object that tracks the write's
 * state.
 */
function writes(guard: MemoryGuard) {
  const admission = new Admission();
  limitPendingWrites(admission, { memory: guard, proposals: { count: 0 } });
  const submit = (parts: Partial<ClientRequest>) => {
    const client = { user: "", commonName: "", address: "10.0.0.1" };
    const blank = {
      api: "grpc",
      method: "",
      kind: "write",
      isNested: false,
      message: undefined,
      http: undefined,
    } as const;
    const request = { ...blank, client, ...parts };
    const write = {
      state: "waiting",
      finish: () => void admission.finish(request, { code: 0, message: "", responseBytes: 0 }),
    };
    const verdict = admission.admit(request);
    if (verdict === undefined) write.state = "admitted";
    else if (isDelay(verdict))
      verdict.start(undefined, (refusal) => Object.assign(write, { state: refusal ? "refused" : "admitted" }));
    return write;
  };
  return { submit, put: (bytes: number) => submit({ method: services.KV.Put.path, message: new Uint8Array(bytes) }) };
}

test("large writes over their memory budget wait in order and pause further uploads, while smaller writes are admitted", () => {
  const { guard, after } = fixture();
  const { put } = writes(guard);
  const large = Array.from({ length: 8 }, () => put(mebibyte));
  const states = () => large.slice(4).map(({ state }) => state);
  assert.deepEqual(states(), ["admitted", "waiting", "waiting", "waiting"]);
  assert.deepEqual([put(100).state, put(10_000).state, takesUploads(guard)], ["admitted", "admitted", false]);
  for (const write of large.slice(0, 2)) write.finish();
  after({});
  assert.deepEqual([...states(), takesUploads(guard)], ["admitted", "admitted", "admitted", "waiting", true]);
});

test("writes and reads wait for brief memory pressure to end, and are rejected if it persists", () => {
  const { guard, after } = fixture();
  const { put } = writes(guard);
  const reads: unknown[] = [];
  const read = () => guard.delayOf("read", "large")!.start(undefined, (refusal) => reads.push(refusal?.code));
  after({ live: 90 });
  const first = put(100);
  read();
  after({}, 5000);
  assert.deepEqual([first.state, reads], ["waiting", []]);
  after({ live: 10, garbage: 80 }, 200);
  assert.deepEqual([first.state, reads], ["admitted", [undefined]]);
  after({ live: 90 });
  const second = put(100);
  after({}, 10_000);
  read();
  assert.deepEqual([second.state, put(100).state, reads], ["refused", "refused", [undefined, 8]]);
  after({ live: 10, garbage: 80 }, 1100);
  assert.equal(put(mebibyte).state, "admitted");
});

test("deletes, lease grants and revokes, unlocks, resignations and v2 refreshes are admitted under memory pressure, but puts wait", () => {
  const { guard, after } = fixture();
  const { submit } = writes(guard);
  const { KV, Lease, Lock, Election } = services;
  const txn = (operation: Partial<RequestOp>) => {
    const message = TxnRequest.encode(TxnRequest.create({ failure: [RequestOp.create(operation)] }));
    return submit({ method: KV.Txn.path, message }).state;
  };
  const v2 = (method: string, form: string) => {
    const http = { method, path: "/v2/keys/a", query: "", headers: {}, body: new TextEncoder().encode(form) };
    return submit({ api: "http", http: http as HttpRequest }).state;
  };
  after({ live: 90 });
  for (const { path } of [KV.DeleteRange, Lease.LeaseGrant, Lease.LeaseRevoke, Lock.Unlock, Election.Resign])
    assert.equal(submit({ method: path }).state, "admitted");
  assert.equal(txn({ requestDeleteRange: DeleteRangeRequest.create() }), "admitted");
  assert.equal(txn({ requestPut: PutRequest.create() }), "waiting");
  const forms = [v2("DELETE", ""), v2("PUT", "refresh=true&ttl=5"), v2("PUT", "value=x")];
  assert.deepEqual(forms, ["admitted", "admitted", "waiting"]);
});

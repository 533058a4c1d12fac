import assert from "node:assert/strict";
import { test } from "node:test";
import {
  KeyValue,
  PutRequest,
  RangeRequest,
  RangeResponse,
  RangeStreamResponse,
  type ResponseHeader,
  SortOrder,
  SortTarget,
  services,
} from "@etcd-ts/proto";
import type { EncodeMessage } from "@etcd-ts/wire";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../ports/testing/index.ts";
import { applyPut, isFailure, MvccStore } from "../../state/mvcc/index.ts";
import { MemoryBackend, MemoryDisk } from "../../storage/backend/testing/index.ts";
import { LongReads } from "./long-reads.ts";
import { rangeHandler } from "./range.ts";
import { rangeStreamHandler } from "./range-stream.ts";
import type { V3Router } from "./unary.ts";

type Call = Record<string, unknown>;
const bytes = (text: string) => new TextEncoder().encode(text);
const everything = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

function encoded(sizeBytes: number, encode: EncodeMessage): Uint8Array {
  const message = new Uint8Array(sizeBytes + 3);
  encode(message, 3);
  return message.subarray(3);
}

function openStore(backend: MemoryBackend): MvccStore {
  return MvccStore.open({ backend, clock: new FakeClock(), log: silentLogger, metrics: new RecordedMetrics() });
}

/**
 * Returns a store that holds `values`, and a function `run` that drives a Range or RangeStream call on it to
 * completion.
 */
function fixture(values: readonly Uint8Array[], given?: MvccStore) {
  const backend = new MemoryBackend({ disk: new MemoryDisk() });
  const store = given ?? openStore(backend);
  const leases = { exists: () => true, attach() {}, detach() {} };
  for (const [i, value] of values.entries()) {
    applyPut(store, PutRequest.create({ key: bytes(`key${i}`), value }), { leases });
  }
  const header = (revision: number): ResponseHeader => ({ clusterId: 1n, memberId: 2n, revision, raftTerm: 3 });
  const turns: (() => void)[] = [];
  const methods = new Map<string, (call: Call) => void>();
  const register = (path: string, handler: (call: Call) => void) => methods.set(path, handler);
  const callers = { mustRead() {} };
  const router = { gate: { unary: register, stream: register }, log: silentLogger, callers } as unknown as V3Router;
  const parts = {
    member: { store, header, options: { version: "3.7.1" } },
    reads: new LongReads((run) => void turns.push(run)),
  };
  rangeHandler(router, parts as never)(router, services.KV.Range);
  rangeStreamHandler(router, parts as never)(router, services.KV.RangeStream);
  const run = (path: string, call: Call) => {
    methods.get(path)!({ path, peer: { address: "client" }, cancelled: false, onCancel() {}, ...call });
    while (turns.length > 0) turns.shift()!();
  };
  return { backend, store, run };
}

/** Returns the Range response, whether it was sent whole or in pieces. */
function ranged(run: ReturnType<typeof fixture>["run"], request: RangeRequest): RangeResponse {
  const parts: Uint8Array[] = [];
  const pieces = {
    onWritable() {},
    abort() {},
    write: (part: Uint8Array) => parts.push(part.slice()),
  };
  run(services.KV.Range.path, {
    message: RangeRequest.encode(request),
    replyWith: (sizeBytes: number, encode: EncodeMessage) => parts.push(encoded(sizeBytes, encode)),
    replyInPieces: () => pieces,
  });
  return RangeResponse.decode(Buffer.concat(parts));
}

/** Merges the messages of RangeStream into one response. */
function streamed(run: ReturnType<typeof fixture>["run"], request: RangeRequest): RangeResponse {
  const parts: Uint8Array[] = [];
  let hasEnded = false;
  run(services.KV.RangeStream.path, {
    onMessage: (handle: (message: Uint8Array) => void) => handle(RangeRequest.encode(request)),
    onHalfClose() {},
    onWritable() {},
    limitStalls() {},
    sendWith(sizeBytes: number, encode: EncodeMessage) {
      const { rangeResponse } = RangeStreamResponse.decode(encoded(sizeBytes, encode));
      return parts.push(RangeResponse.encode(rangeResponse!)) > 0;
    },
    end(status: unknown) {
      assert.equal(status, undefined);
      hasEnded = true;
    },
  });
  assert.ok(hasEnded);
  return RangeResponse.decode(Buffer.concat(parts));
}

const stores = [
  { name: "few keys", values: [bytes("a"), bytes(""), bytes("c")] },
  { name: "many keys", values: Array.from({ length: 5000 }, (_, i) => bytes(`value ${i}`)) },
  { name: "large values", values: Array.from({ length: 40 }, (_, i) => new Uint8Array(100_000 + i).fill(i)) },
  {
    name: "values that together exceed a KvsBuffer",
    values: Array.from({ length: 18 }, (_, i) => new Uint8Array(1e6).fill(i)),
  },
  { name: "a single value that exceeds a KvsBuffer", values: [new Uint8Array(5_000_000).fill(7), bytes("b")] },
];
const requests: readonly Partial<RangeRequest>[] = [
  {},
  { keysOnly: true },
  { countOnly: true },
  { limit: 2 },
  { revision: 3 },
  { sortOrder: SortOrder.ASCEND },
  { sortTarget: SortTarget.VALUE },
  { sortTarget: SortTarget.MOD, limit: 2 },
  { key: bytes("x"), rangeEnd: bytes("z") },
];

for (const { name, values } of stores) {
  test(`Range and RangeStream return the stored keys for ${name}`, () => {
    const { store, run } = fixture(values);
    for (const fields of requests) {
      const request = RangeRequest.create({ ...everything, serializable: true, ...fields });
      const held = store.range(request);
      assert.ok(!isFailure(held));
      const expected = { ...held, kvs: held.kvs.map((kv) => Buffer.from(kv).toString("latin1")) };
      for (const { header, kvs, more, count } of [ranged(run, request), streamed(run, request)]) {
        const told = kvs.map((kv) => Buffer.from(KeyValue.encode(kv)).toString("latin1"));
        assert.deepEqual({ revision: header?.revision, kvs: told, more, count }, expected);
      }
    }
  });
}

test("a 2 MB range reads each record from the backend once per request, and is served from the cache on the third request", (t) => {
  const values = Array.from({ length: 500 }, (_, i) => new Uint8Array(4096).fill(i));
  const { backend, run } = fixture(values);
  const cold = fixture([], openStore(backend));
  const peeks = t.mock.method(backend, "peek");
  const request = RangeRequest.create({ ...everything, serializable: true });
  const expected = ranged(run, request);
  const reads = [1, 2, 3].map(() => {
    peeks.mock.resetCalls();
    assert.deepEqual(ranged(cold.run, request), expected);
    return peeks.mock.callCount();
  });
  assert.deepEqual(reads, [500, 500, 0]);
});

test("RangeStream rejects custom sort orders and revision filters, as in Go etcd", () => {
  const { run } = fixture([bytes("a")]);
  const refusals: readonly [Partial<RangeRequest>, RegExp][] = [
    [{ sortOrder: SortOrder.DESCEND }, /^RangeStream does not support custom sort orders$/],
    [{ sortOrder: SortOrder.ASCEND, sortTarget: SortTarget.VERSION }, /custom sort orders$/],
    [{ minModRevision: 1 }, /^RangeStream does not support revision filters$/],
    [{ sortOrder: 7 as SortOrder }, /invalid sort option$/],
  ];
  for (const [fields, text] of refusals) {
    const request = RangeRequest.encode(RangeRequest.create({ ...everything, serializable: true, ...fields }));
    const ends: { code: number; message: string }[] = [];
    run(services.KV.RangeStream.path, {
      onMessage: (handle: (message: Uint8Array) => void) => handle(request),
      onHalfClose() {},
      end: (status: { code: number; message: string }) => ends.push(status),
    });
    assert.equal(ends.length, 1);
    assert.match(ends[0]!.message, text);
  }
});

test("a range whose first 32 records show that it is too large for an I/O thread is served without that thread", () => {
  const { backend } = fixture(Array.from({ length: 2000 }, () => bytes("v")));
  const sharing = { staged: () => undefined, open: () => ({ file: "", close() {} }) };
  const { run } = fixture([], openStore(Object.assign(backend, { sharing })));
  const appended: number[] = [];
  const remoteKvs = {
    append(records: readonly unknown[], _file: string, done: (sizeBytes: number) => void) {
      appended.push(records.length);
      done(records.length * 100_000);
    },
  };
  const { kvs } = ranged(
    (path, call) => run(path, { ...call, remoteKvs }),
    RangeRequest.create({ ...everything, serializable: true }),
  );
  assert.deepEqual([appended, kvs.length], [[32], 2000]);
});

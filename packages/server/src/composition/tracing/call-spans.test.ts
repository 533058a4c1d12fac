import assert from "node:assert/strict";
import { test } from "node:test";
import { Compare, PutRequest, RequestOp, services, TxnRequest, WatchCreateRequest, WatchRequest } from "@etcd-ts/proto";
import { type HandledCall, Metadata, silentObserver } from "@etcd-ts/wire";
import { FakeClock } from "../../ports/testing/index.ts";
import { CallSpans } from "./call-spans.ts";
import type { Span } from "./otlp.ts";

const encode = (text: string) => new TextEncoder().encode(text);
const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex");
const traceparent = (flags: string) =>
  Metadata.of([["traceparent", `00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-${flags}`]]);

function fixture({ samplesPerMillion = 1_000_000 } = {}) {
  const clock = new FakeClock();
  const spans: Span[] = [];
  let last = 0n;
  const random = { below: () => 500_000, uint64: () => ++last };
  const exporter = { hasRoom: true, add: (span: Span) => void spans.push(span) };
  const observer = new CallSpans(silentObserver, { clock, random, exporter, samplesPerMillion });
  const call = (message: Uint8Array | undefined, metadata = Metadata.empty): HandledCall => {
    return { startedMs: clock.nowMs(), peer: { address: "", tls: undefined }, metadata, message, answerBytes: 0 };
  };
  return { clock, spans, observer, call };
}

const put = services.KV.Put.path;
const putMessage = PutRequest.encode(PutRequest.create({ key: encode("a"), value: encode("secret") }));

test("a Put produces an RPC span and a child span, which records the key but not the value", () => {
  const { clock, spans, observer, call } = fixture();
  const handled = call(putMessage);
  clock.advance(5);
  observer.onCallHandled(put, 0, handled);
  const [work, whole] = spans;
  assert.deepEqual([work?.name, work?.attributes], ["put", { key: "a" }]);
  assert.equal(whole?.name, "etcdserverpb.KV/Put");
  assert.equal(whole?.attributes["rpc.response.status_code"], "OK");
  assert.equal(whole.endMs - whole.startMs, 5);
  assert.deepEqual(work?.parentId, whole.spanId);
  assert.deepEqual(work?.traceId, whole.traceId);
});

test("a call whose traceparent is sampled joins the caller's trace, and other calls are subject to the sampling rate", () => {
  const { spans, observer, call } = fixture({ samplesPerMillion: 500_000 });
  observer.onCallHandled(put, 0, call(putMessage));
  observer.onCallHandled(put, 0, call(putMessage, traceparent("00")));
  assert.equal(spans.length, 0);
  observer.onCallHandled(put, 0, call(putMessage, traceparent("01")));
  assert.equal(hex(spans[1]!.traceId), "0af7651916cd43dd8448eb211c80319c");
  assert.equal(hex(spans[1]!.parentId), "b7ad6b7169203331");
});

test("a transaction's span records the first key and the length of its compare and operation lists", () => {
  const { spans, observer, call } = fixture();
  const request = TxnRequest.create({
    compare: [Compare.create({ key: encode("cmp_key") })],
    success: [RequestOp.create({ requestPut: PutRequest.create({ key: encode("op_key"), lease: 1234n }) })],
  });
  observer.onCallHandled(services.KV.Txn.path, 0, call(TxnRequest.encode(request)));
  assert.deepEqual(spans[0]?.attributes, {
    compare_first_key: "cmp_key",
    success_first_key: "op_key",
    success_first_type: "put",
    success_first_lease: 1234n,
    compare_len: 1,
    success_len: 1,
    failure_len: 0,
    read_only: false,
  });
});

test("a watch's span lasts as long as its stream", () => {
  const { clock, spans, observer, call } = fixture();
  const stream = call(undefined);
  const createRequest = WatchCreateRequest.create({ key: encode("k"), startRevision: 7 });
  const message = WatchRequest.encode(WatchRequest.create({ createRequest }));
  observer.onMessageReceived(services.Watch.Watch.path, stream, message);
  assert.equal(spans.length, 0);
  clock.advance(1000);
  observer.onCallHandled(services.Watch.Watch.path, 1, stream);
  assert.deepEqual(
    spans.map(({ name, endMs, startMs }) => [name, endMs - startMs]),
    [
      ["watch", 1000],
      ["etcdserverpb.Watch/Watch", 1000],
    ],
  );
  assert.equal(spans[0]?.attributes["start_rev"], 7);
  assert.equal(spans[1]?.attributes["rpc.response.status_code"], "CANCELLED");
});

test("a request that cannot be decoded produces an RPC span with the error, and no child span", () => {
  const { spans, observer, call } = fixture();
  observer.onCallHandled(put, 13, call(Uint8Array.of(0xff)));
  assert.deepEqual(
    spans.map(({ name, error }) => [name, error]),
    [["etcdserverpb.KV/Put", "Internal"]],
  );
});

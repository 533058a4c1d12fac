import assert from "node:assert/strict";
import { test } from "node:test";
import { type HandledCall, Metadata } from "@etcd-ts/wire";
import { FakeClock, RecordedMetrics } from "../../ports/testing/index.ts";
import { GrpcServerMetrics, type GrpcServerMetricsOptions } from "./grpc-server-metrics.ts";

const put = "/etcdserverpb.KV/Put";
const watch = "/etcdserverpb.Watch/Watch";
const putLabels = { grpc_type: "unary", grpc_service: "etcdserverpb.KV", grpc_method: "Put" };

function observer(options: Partial<GrpcServerMetricsOptions> = {}) {
  const metrics = new RecordedMetrics();
  const clock = new FakeClock();
  const slow: [path: string, tookMs: number][] = [];
  const observed = new GrpcServerMetrics(metrics, {
    clock,
    extensive: false,
    slowUnaryMs: 300,
    onSlowUnary: (path, _call, tookMs) => slow.push([path, tookMs]),
    ...options,
  });
  const requests = (type: string, client_api_version: string) =>
    metrics.value("etcd_server_client_requests_total", { type, client_api_version });
  return { metrics, clock, slow, observed, requests };
}

function call(startedMs: number): HandledCall {
  const peer = { address: "", tls: undefined };
  return { startedMs, peer, metadata: Metadata.empty, message: undefined, answerBytes: 0 };
}

const from = (version: string) => Metadata.of([["client-api-version", version]]);

test("requests are counted by the client's API version, or as unknown if it has none", () => {
  const { observed, requests } = observer();
  const new35 = from("3.5");
  observed.onCallStarted(put, new35);
  observed.onCallStarted(put, Metadata.empty);
  observed.onCallStarted(put, new35);
  observed.onCallStarted(watch, new35);
  assert.deepEqual([requests("unary", "3.5"), requests("unary", "unknown"), requests("stream", "3.5")], [2, 1, 1]);
});

test("a malformed client API version, or any beyond the first 31, is counted as unknown, to bound the number of series", () => {
  const { observed, requests, metrics } = observer();
  observed.onCallStarted(put, from("nonsense"));
  for (let n = 0; n < 1000; n++) observed.onCallStarted(put, from(`3.${n}`));
  assert.equal(
    metrics.value("etcd_server_client_requests_total", { type: "unary", client_api_version: "nonsense" }),
    undefined,
  );
  assert.equal(requests("unary", "3.30"), 1);
  assert.equal(requests("unary", "3.999"), undefined);
  assert.equal(requests("unary", "unknown"), 1001 - 31);
});

test("reads are timed by type and outcome, and read-only transactions under a separate label", () => {
  const { observed, metrics } = observer();
  observed.onCallHandled("/etcdserverpb.KV/Range", 0, call(0));
  observed.onCallHandled("/etcdserverpb.KV/Range", 11, call(0));
  observed.onCallHandled("/etcdserverpb.KV/Txn", 0, { ...call(0), observedAs: "readonlyTxn" });
  observed.onCallHandled("/etcdserverpb.KV/Txn", 0, call(0));
  const count = (type: string, success: string) =>
    metrics.value("etcd_server_request_duration_seconds", { type, success });
  assert.deepEqual([count("Range", "true"), count("Range", "false"), count("ReadonlyTxn", "true")], [1, 1, 1]);
  assert.equal(count("Txn", "true"), undefined);
});

test("a slow unary call is reported, but a long-lived stream is not", () => {
  const { observed, clock, slow } = observer();
  clock.advance(1000);
  observed.onCallHandled(put, 0, call(700));
  observed.onCallHandled(put, 0, call(699));
  observed.onCallHandled(watch, 0, call(0));
  assert.deepEqual(slow, [[put, 301]]);
});

test("call latency is recorded only with extensive metrics", () => {
  for (const extensive of [true, false]) {
    const { observed, metrics } = observer({ extensive });
    observed.onCallHandled(put, 0, call(0));
    assert.equal(metrics.value("grpc_server_handling_seconds", putLabels), extensive ? 1 : undefined);
    assert.equal(metrics.value("grpc_server_handled_total", { ...putLabels, grpc_code: "OK" }), 1);
  }
});

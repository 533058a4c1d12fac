import assert from "node:assert/strict";
import { test } from "node:test";
import type { HistogramOptions } from "../../ports/index.ts";
import { RecordedMetrics } from "../../ports/testing/index.ts";
import { declareApplyTimes, declareResponseTimes } from "./request-times.ts";

test("requests are counted by type and success", () => {
  const metrics = new RecordedMetrics();
  const times = declareResponseTimes(metrics);
  times.observe("leaseGrant", true, 1);
  times.observe("leaseGrant", true, 2);
  times.observe("leaseGrant", false, 7000);
  const count = (success: string) =>
    metrics.value("etcd_server_request_duration_seconds", { type: "LeaseGrant", success });
  assert.deepEqual([count("true"), count("false")], [2, 1]);
});

test("v2 requests are counted separately from v3 requests", () => {
  const metrics = new RecordedMetrics();
  const times = declareApplyTimes(metrics);
  times.observe("put", true, 1);
  times.observe("PUT", true, 1);
  const count = (version: string, op: string) =>
    metrics.value("etcd_server_apply_duration_seconds", { version, op, success: "true" });
  assert.deepEqual([count("v3", "Put"), count("v2", "PUT")], [1, 1]);
});

test("the histograms have etcd's descriptions and buckets, are declared once, and count in seconds", () => {
  const seen: unknown[] = [];
  const metrics = new RecordedMetrics();
  metrics.histogram = ({ help, buckets, isFine }: HistogramOptions) => {
    seen.push([help, buckets[0], buckets.at(-1), isFine]);
    return { observe: (seconds) => void seen.push(seconds) };
  };
  for (const times of [declareApplyTimes(metrics), declareResponseTimes(metrics)])
    for (const tookMs of [250, 500]) times.observe("put", true, tookMs);

  assert.deepEqual(seen, [
    ["The latency distributions of v2 apply called by backend.", 0.0001, 52.4288, undefined],
    0.25,
    0.5,
    ["Response latency distribution in seconds for each type.", 0.001, 8.192, true],
    0.25,
    0.5,
  ]);
});

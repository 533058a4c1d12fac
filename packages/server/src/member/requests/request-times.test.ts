import assert from "node:assert/strict";
import { test } from "node:test";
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

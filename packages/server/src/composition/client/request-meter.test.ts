// A unit test: the metrics adapter that this file imports does no I/O.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PromMetrics } from "../../adapters/index.ts";
import { RequestMeter } from "../../api/v2/index.ts";

test("RequestMeter counts v2 requests by method and status, and records their latency, in Go etcd's etcd_http metrics", async () => {
  const metrics = new PromMetrics({ process: false });
  let nowMs = 0;
  const meter = new RequestMeter({ metrics, clock: { nowMs: () => nowMs } });
  const requests = [
    ["PUT", false, 201],
    ["GET", false, 200],
    ["GET", true, 404],
    ["GET", true, 404],
  ] as const;
  for (const [method, quorum, status] of requests) {
    const ended = meter.begin({ method, quorum });
    nowMs += 3;
    ended(status);
  }
  const lines = (await metrics.text()).split("\n").filter((line) => /^etcd_http(?!.*_bucket)/.test(line));
  assert.deepEqual(lines.sort(), [
    'etcd_http_failed_total{code="404",method="QGET"} 2',
    'etcd_http_received_total{method="GET"} 1',
    'etcd_http_received_total{method="PUT"} 1',
    'etcd_http_received_total{method="QGET"} 2',
    'etcd_http_successful_duration_seconds_count{method="GET"} 1',
    'etcd_http_successful_duration_seconds_count{method="PUT"} 1',
    'etcd_http_successful_duration_seconds_sum{method="GET"} 0.003',
    'etcd_http_successful_duration_seconds_sum{method="PUT"} 0.003',
  ]);
});

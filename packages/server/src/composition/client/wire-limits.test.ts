import assert from "node:assert/strict";
import { test } from "node:test";
import { grpcLimitsOf, http1LimitsOf } from "./wire-limits.ts";

const flags = {
  maxRequestBytes: 1_572_864,
  maxConcurrentStreams: 7,
  keepAlive: { minTimeMs: 5000, intervalMs: 60_000, timeoutMs: 3000 },
};

test("grpcLimitsOf() derives the gRPC limits from the flags, and allows messages 512 KiB larger than --max-request-bytes", () => {
  assert.deepEqual(grpcLimitsOf(flags), {
    messageSizeMax: 2 * 1024 * 1024,
    streamCountMax: 7,
    pingIntervalMinMs: 5000,
    keepaliveIntervalMs: 60_000,
    keepaliveTimeoutMs: 3000,
  });
});

test("a keepalive flag of 0 selects gRPC's default, and the keepalive timeout is ignored if the interval is 0", () => {
  const { pingIntervalMinMs, keepaliveIntervalMs, keepaliveTimeoutMs } = grpcLimitsOf({
    ...flags,
    keepAlive: { minTimeMs: 0, intervalMs: 0, timeoutMs: 3000 },
  });
  assert.deepEqual([pingIntervalMinMs, keepaliveIntervalMs, keepaliveTimeoutMs], [300_000, 7_200_000, 20_000]);
});

test("a limit of zero concurrent streams means unlimited", () => {
  assert.equal(grpcLimitsOf({ ...flags, maxConcurrentStreams: 0 }).streamCountMax, 2 ** 32 - 1);
});

test("a gRPC keepalive interval below one second is raised to one second", () => {
  const keepAlive = { minTimeMs: 1, intervalMs: 10, timeoutMs: 10 };
  assert.equal(grpcLimitsOf({ ...flags, keepAlive }).keepaliveIntervalMs, 1000);
});

test("the HTTP body limit is large enough for the largest gRPC message in Base64", () => {
  assert.equal(http1LimitsOf(flags).bodyBytesMax, Math.ceil((2 * 1024 * 1024 * 4) / 3));
});

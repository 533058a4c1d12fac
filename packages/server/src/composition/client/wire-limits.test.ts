import assert from "node:assert/strict";
import { test } from "node:test";
import { grpcLimitsOf, http1LimitsOf } from "./wire-limits.ts";

const flags = {
  maxRequestBytes: 1_572_864,
  maxConcurrentStreams: 7,
  keepAlive: { minTimeMs: 5000, intervalMs: 60_000, timeoutMs: 3000 },
};

test("the flags set the limits of a gRPC connection, with room for framing", () => {
  assert.deepEqual(grpcLimitsOf(flags), {
    messageSizeMax: 2 * 1024 * 1024,
    streamCountMax: 7,
    pingIntervalMinMs: 5000,
    keepaliveIntervalMs: 60_000,
    keepaliveTimeoutMs: 3000,
  });
});

test("zero selects gRPC's defaults, and the keepalive interval and timeout apply only together", () => {
  const { pingIntervalMinMs, keepaliveIntervalMs, keepaliveTimeoutMs } = grpcLimitsOf({
    ...flags,
    keepAlive: { minTimeMs: 0, intervalMs: 0, timeoutMs: 3000 },
  });
  assert.deepEqual([pingIntervalMinMs, keepaliveIntervalMs, keepaliveTimeoutMs], [300_000, 7_200_000, 20_000]);
});

test("a limit of zero concurrent streams means unlimited", () => {
  assert.equal(grpcLimitsOf({ ...flags, maxConcurrentStreams: 0 }).streamCountMax, 2 ** 32 - 1);
});

test("the server's pings are at least a second apart", () => {
  const keepAlive = { minTimeMs: 1, intervalMs: 10, timeoutMs: 10 };
  assert.equal(grpcLimitsOf({ ...flags, keepAlive }).keepaliveIntervalMs, 1000);
});

test("the HTTP body limit is large enough for the largest gRPC message in Base64", () => {
  assert.equal(http1LimitsOf(flags).bodyBytesMax, Math.ceil((2 * 1024 * 1024 * 4) / 3));
});

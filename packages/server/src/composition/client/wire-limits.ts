/**
 * Converts the request size, stream and keepalive flags into gRPC and HTTP/1.1 limits, including the meaning of zero.
 */
import { defaultLimits, type WireLimits } from "@etcd-ts/wire";
import type { Http1Limits } from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";

/** Allowance for request overhead on top of `--max-request-bytes`, as in etcd. */
const requestOverheadBytes = 512 * 1024;
/** Defaults of Go's gRPC server, which etcd uses when a flag is zero. */
const pingIntervalMsDefault = 5 * 60_000;
const keepaliveIntervalMsDefault = 2 * 3_600_000;
const keepaliveTimeoutMsDefault = 20_000;
/** Minimum interval of server keepalive pings. Shorter intervals are raised to it. */
const keepaliveIntervalMsMin = 1000;
/** The largest stream limit that HTTP/2 can advertise. */
const streamCountUnlimited = 2 ** 32 - 1;

type LimitFlags = Pick<ServerConfig, "maxRequestBytes" | "maxConcurrentStreams" | "keepAlive">;

/** Returns the gRPC connection limits. As in etcd, the keepalive interval and timeout apply only if both are set. */
export function grpcLimitsOf(
  { maxRequestBytes, maxConcurrentStreams, keepAlive }: LimitFlags,
  { proposalBytes } = { proposalBytes: Number.POSITIVE_INFINITY },
): Partial<WireLimits> {
  // Flow control then slows a connection down before its writes would be rejected.
  const assemblySizeMax = Math.max(proposalBytes / 2, 2 * (maxRequestBytes + requestOverheadBytes));
  const { minTimeMs, intervalMs, timeoutMs } = keepAlive;
  const pings = intervalMs > 0 && timeoutMs > 0;
  return {
    messageSizeMax: maxRequestBytes + requestOverheadBytes,
    ...(assemblySizeMax < defaultLimits.assemblySizeMax ? { assemblySizeMax } : {}),
    streamCountMax: maxConcurrentStreams > 0 ? maxConcurrentStreams : streamCountUnlimited,
    pingIntervalMinMs: minTimeMs > 0 ? minTimeMs : pingIntervalMsDefault,
    keepaliveIntervalMs: pings ? Math.max(intervalMs, keepaliveIntervalMsMin) : keepaliveIntervalMsDefault,
    keepaliveTimeoutMs: pings ? timeoutMs : keepaliveTimeoutMsDefault,
  };
}

/** Returns the HTTP/1.1 limits. The body limit fits the largest gRPC request encoded in base64. */
export function http1LimitsOf({ maxRequestBytes }: LimitFlags): Partial<Http1Limits> {
  return { bodyBytesMax: Math.ceil(((maxRequestBytes + requestOverheadBytes) * 4) / 3) };
}

/**
 * Converts the request size, stream and keepalive flags into gRPC and HTTP/1.1 limits, including the meaning of zero.
 */
import { defaultLimits, UploadPool, type WireClock, type WireLimits } from "@etcd-ts/wire";
import type { Http1Limits, ThreadMemory } from "../../adapters/index.ts";
import { WholeLines } from "../../api/gateway/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import { type MemoryGuard, memoryPressures, takesUploads } from "../../features/limits/index.ts";

/**
 * Minimum size in bytes of a stream's initial flow control window: one HTTP/2 frame. A larger request takes an extra
 * round trip.
 */
const streamWindowSizeMin = 16 * 1024;
/** A stream's initial flow-control window is the memory budget for proposals divided by this number. */
const streamsPerBudget = 1024;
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
/** Minimum size in bytes up to which the gateway sends a message as one chunk or WebSocket frame. */
const wholeLineBytesMin = 32 * 1024 * 1024;

type LimitFlags = Pick<ServerConfig, "maxRequestBytes" | "maxConcurrentStreams" | "keepAlive">;

/** Returns the gRPC connection limits. As in etcd, the keepalive interval and timeout apply only if both are set. */
export function grpcLimitsOf(
  { maxRequestBytes, maxConcurrentStreams, keepAlive }: LimitFlags,
  { proposalBytes } = { proposalBytes: Number.POSITIVE_INFINITY },
): Partial<WireLimits> {
  // With half of the proposal budget as the limit, flow control slows a connection down before its writes would have to
  // wait.
  const assemblySizeMax = Math.max(proposalBytes / 2, 2 * (maxRequestBytes + requestOverheadBytes));
  // A stream may send its initial window before the upload pool limits it, so a small memory limit needs small windows.
  const streamWindowSize = Math.max(streamWindowSizeMin, Math.floor(proposalBytes / streamsPerBudget));
  const { minTimeMs, intervalMs, timeoutMs } = keepAlive;
  const pings = intervalMs > 0 && timeoutMs > 0;
  return {
    messageSizeMax: maxRequestBytes + requestOverheadBytes,
    ...(assemblySizeMax < defaultLimits.assemblySizeMax ? { assemblySizeMax } : {}),
    ...(streamWindowSize < defaultLimits.streamWindowSize ? { streamWindowSize } : {}),
    streamCountMax: maxConcurrentStreams > 0 ? maxConcurrentStreams : streamCountUnlimited,
    pingIntervalMinMs: minTimeMs > 0 ? minTimeMs : pingIntervalMsDefault,
    keepaliveIntervalMs: pings ? Math.max(intervalMs, keepaliveIntervalMsMin) : keepaliveIntervalMsDefault,
    keepaliveTimeoutMs: pings ? timeoutMs : keepaliveTimeoutMsDefault,
  };
}

/**
 * Returns the memory pool that all client connections share for receiving large requests; undefined without a memory
 * limit.
 */
export function uploadPoolOf(memory: MemoryGuard, clock: WireClock): UploadPool | undefined {
  const bytesMax = memory.budgets.uploadBytes;
  return Number.isFinite(bytesMax)
    ? new UploadPool({ clock, bytesMax, hasRoom: () => takesUploads(memory) })
    : undefined;
}

/** Returns the joiner of the gateway's large messages. It fits an event with two of the largest values in base64. */
export function wholeLinesOf({ maxRequestBytes }: LimitFlags, { budgets }: MemoryGuard): WholeLines {
  const lineBytesMax = Math.max(wholeLineBytesMin, 3 * maxRequestBytes);
  return new WholeLines({ lineBytesMax, totalBytesMax: Math.min(budgets.responseBytes, 8 * lineBytesMax) });
}

/** Adapts the `MemoryGuard` to the interface by which the I/O threads apply the memory limit to their connections. */
export function threadMemoryOf(memory: MemoryGuard): ThreadMemory {
  return {
    budgets: memory.budgets,
    isUnderPressure: () => memory.state.pressure !== memoryPressures.none,
    takesUploads: () => takesUploads(memory),
    onShed: (count) => memory.streamsShed(count),
  };
}

/** Returns the HTTP/1.1 limits. The body limit fits the largest gRPC request encoded in base64. */
export function http1LimitsOf({ maxRequestBytes }: LimitFlags): Partial<Http1Limits> {
  return { bodyBytesMax: Math.ceil(((maxRequestBytes + requestOverheadBytes) * 4) / 3) };
}

/**
 * All per-connection limits. The defaults protect an etcd member from hostile clients without affecting well-behaved
 * ones. Sources: etcd's defaults (message size, keepalive, ping enforcement), and the HTTP/2 advisories of 2019
 * (Netflix), 2023 (Rapid Reset), 2024 (CONTINUATION flood) and 2025 (MadeYouReset).
 */

/** Limits of one connection. Times are in milliseconds; `Infinity` disables a deadline. */
export interface WireLimits {
  /** Maximum number of concurrent streams. Further streams get REFUSED_STREAM. */
  readonly streamCountMax: number;
  /** Maximum size of an inbound gRPC message, in bytes. */
  readonly messageSizeMax: number;
  /**
   * Memory budget in bytes for all large inbound messages of a connection. Flow control throttles the sender to stay
   * within it.
   */
  readonly assemblySizeMax: number;
  /** Maximum decoded size of a header list, as defined in RFC 7541. */
  readonly headerListSizeMax: number;
  /** Maximum encoded size of a header block: one HEADERS frame and its CONTINUATION frames. */
  readonly headerBlockSizeMax: number;
  /** Maximum number of CONTINUATION frames per header block. */
  readonly continuationCountMax: number;
  /** Size of the HPACK decoder's dynamic table, in bytes. */
  readonly headerTableSize: number;
  /** Receive window of each stream, in bytes. */
  readonly streamWindowSize: number;
  /** Initial receive window of the connection, in bytes. */
  readonly connectionWindowSize: number;
  /** Maximum size to which the connection's receive window grows under load. */
  readonly connectionWindowSizeMax: number;
  /**
   * Maximum total number of bytes buffered for paused streams. Above it, the connection withholds connection-level
   * flow-control credit.
   */
  readonly heldSizeMax: number;
  /** High-water mark of a stream's send queue, in bytes. Above it `send` returns false. */
  readonly sendHighWaterSize: number;
  /**
   * Hard limit of a stream's send queue, in bytes. A call that ignores backpressure and exceeds it ends with
   * RESOURCE_EXHAUSTED.
   */
  readonly sendQueueSizeMax: number;
  /** Timeout from the start of the connection to the peer's first SETTINGS. */
  readonly handshakeDeadlineMs: number;
  /** Timeout from a HEADERS frame to the end of its header block. */
  readonly headerDeadlineMs: number;
  /** Timeout from the first to the last byte of a frame. */
  readonly frameDeadlineMs: number;
  /** Timeout from the start of a unary call or HTTP request until its message or body is complete. */
  readonly requestDeadlineMs: number;
  /**
   * Base time that the peer has to read a queued response. The time needed to transfer the response at `sendRateMin` is
   * added to it.
   */
  readonly sendStallMs: number;
  /** Minimum rate, in bytes per second, at which the peer must read a queued response. */
  readonly sendRateMin: number;
  /** Time the transport may stay blocked before the connection is destroyed. */
  readonly writeStallMs: number;
  /** Time without input after which a keepalive PING is sent. */
  readonly keepaliveIntervalMs: number;
  /** Time to wait for any input after a keepalive PING before the connection is destroyed. */
  readonly keepaliveTimeoutMs: number;
  /** Time without calls after which the connection is closed. */
  readonly idleTimeoutMs: number;
  /** Minimum interval between a client's pings. The third ping that violates it closes the connection. */
  readonly pingIntervalMinMs: number;
  /** Whether a client may send keepalive pings with no call open. If false, a server allows one every two hours. */
  readonly allowsPingWithoutStream: boolean;
  /**
   * Burst size, in tokens, of the rate limit on stream resets; `resetsPerSecond` is its refill rate. A call cancelled
   * before its response costs 1 token. A stream reset before any request data, or for a protocol violation, costs 5.
   */
  readonly resetBurst: number;
  readonly resetsPerSecond: number;
  /** Burst size of the rate limit on frames that do no useful work; `idleFramesPerSecond` is its refill rate. */
  readonly idleFrameBurst: number;
  readonly idleFramesPerSecond: number;
}

/** The default limits of a server connection. */
export const defaultLimits: WireLimits = {
  streamCountMax: 8192,
  messageSizeMax: 2 * 1024 * 1024,
  assemblySizeMax: 64 * 1024 * 1024,
  headerListSizeMax: 64 * 1024,
  headerBlockSizeMax: 64 * 1024,
  continuationCountMax: 16,
  headerTableSize: 4096,
  streamWindowSize: 1024 * 1024,
  connectionWindowSize: 1024 * 1024,
  connectionWindowSizeMax: 16 * 1024 * 1024,
  heldSizeMax: 16 * 1024 * 1024,
  sendHighWaterSize: 64 * 1024,
  sendQueueSizeMax: 64 * 1024 * 1024,
  handshakeDeadlineMs: 10_000,
  headerDeadlineMs: 10_000,
  frameDeadlineMs: 30_000,
  requestDeadlineMs: 120_000,
  sendStallMs: 60_000,
  sendRateMin: 16 * 1024,
  writeStallMs: 60_000,
  keepaliveIntervalMs: 2 * 3_600_000,
  keepaliveTimeoutMs: 20_000,
  idleTimeoutMs: Number.POSITIVE_INFINITY,
  pingIntervalMinMs: 5_000,
  allowsPingWithoutStream: false,
  resetBurst: 20_000,
  resetsPerSecond: 10_000,
  idleFrameBurst: 10_000,
  idleFramesPerSecond: 1000,
};

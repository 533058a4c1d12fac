/**
 * The constants of RFC 9113: frame types, flags, error codes, settings and sizes. Every frame starts with this header:
 *
 *     +-----------------------------------------------+
 *     |                 Length (24)                   |
 *     +---------------+---------------+---------------+
 *     |   Type (8)    |   Flags (8)   |
 *     +-+-------------+---------------+-------------------------------+
 *     |R|                 Stream Identifier (31)                      |
 *     +=+=============================================================+
 */

/** Size of the HTTP/2 frame header, in bytes. */
export const frameHeaderSize = 9;

/** Types of frames, from RFC 9113 section 6. */
export const FrameType = {
  data: 0,
  headers: 1,
  priority: 2,
  rstStream: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;
/** A numeric frame type from `FrameType`. */
export type FrameType = (typeof FrameType)[keyof typeof FrameType];

/** Flag bits; `ack` and `endStream` share a bit. */
export const Flag = { endStream: 1, ack: 1, endHeaders: 4, padded: 8, priority: 0x20 } as const;
/** A single flag bit from `Flag`. */
export type Flag = (typeof Flag)[keyof typeof Flag];

/** Error codes, from RFC 9113 section 7. */
export const ErrorCode = {
  noError: 0,
  protocolError: 1,
  internalError: 2,
  flowControlError: 3,
  settingsTimeout: 4,
  streamClosed: 5,
  frameSizeError: 6,
  refusedStream: 7,
  cancel: 8,
  compressionError: 9,
  connectError: 10,
  enhanceYourCalm: 11,
  inadequateSecurity: 12,
  http11Required: 13,
} as const;
/** A numeric error code from `ErrorCode`. */
export type ErrorCode = (typeof ErrorCode)[keyof typeof ErrorCode];

/** Pseudo error code for `onReset`: the stream's connection was closed. */
export const connectionLost = -1;

/** The identifiers of the SETTINGS parameters, from RFC 9113 section 6.5.2. */
export const SettingId = {
  headerTableSize: 1,
  enablePush: 2,
  maxConcurrentStreams: 3,
  initialWindowSize: 4,
  maxFrameSize: 5,
  maxHeaderListSize: 6,
} as const;
/** A numeric setting identifier from `SettingId`. */
export type SettingId = (typeof SettingId)[keyof typeof SettingId];

/** The HTTP/2 client connection preface (RFC 9113 section 3.4). */
export const clientPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/** Initial flow-control window of streams and of the connection. */
export const initialWindowSizeBytes = 65535;

/** Maximum flow-control window; exceeding it is a FLOW_CONTROL_ERROR. */
export const windowSizeMax = 2 ** 31 - 1;

/** The largest identifier a stream can have. */
export const streamIdMax = 2 ** 31 - 1;

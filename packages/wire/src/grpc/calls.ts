/**
 * The handler's view of unary and streaming server calls. Every method may still be called, as a no-op, once
 * the call has ended.
 */
import type { PeerInfo } from "../http2/index.ts";
import type { EncodeMessage } from "./encoded-message.ts";
import type { Metadata } from "./metadata.ts";
import type { GrpcStatus } from "./status.ts";

/** Request data and state common to unary and streaming calls. */
export interface ServerCall {
  /** Path of the method: `/package.Service/Method`. */
  readonly path: string;
  /** Read-only request metadata, including `:authority` and `user-agent`. */
  readonly metadata: Metadata;
  readonly peer: PeerInfo;
  /** The call's deadline on the server's clock, if the client set one. The server ends the call when it expires. */
  readonly deadlineMs: number | undefined;
  /** True once the call was ended by the client, its deadline, a lost connection, a limit or a bad message. */
  readonly cancelled: boolean;
  /**
   * Calls `run` once if the call is cancelled before its response is completely sent. Replaces any previous listener.
   */
  onCancel(run: () => void): void;
}

/** A server call with one request message and one response message. */
export interface UnaryCall extends ServerCall {
  /** The request message: a view of the receive buffer that stays valid for as long as it is referenced. */
  readonly message: Uint8Array;
  /** Optional label that the handler sets for the `WireObserver` when the path is not specific enough. */
  observedAs?: string | undefined;
  /** Sends the response. Do not modify the message afterwards: it may be queued until flow control allows it. */
  reply(message: Uint8Array, trailers?: Metadata): void;
  /**
   * Sends a response of `sizeBytes` bytes. `encode` is called synchronously, and must write the bytes into the output
   * buffer at the offset that it is given.
   */
  replyWith(sizeBytes: number, encode: EncodeMessage): void;
  /**
   * Starts a response of `sizeBytes` bytes that is written in chunks, with backpressure. Use it for responses too large
   * to buffer. The call is cancelled if its deadline expires or the client reads too slowly for too long.
   */
  replyInPieces(sizeBytes: number): ReplyPieces;
  /** Ends the call with an error status. If a chunked response is in progress, resets the stream instead. */
  fail(status: GrpcStatus): void;
}

/** Writer of a chunked response. Its methods are no-ops once the call has ended. */
export interface ReplyPieces {
  /**
   * Sends the next chunk; the caller may reuse its memory afterwards. Returns false on backpressure: wait for
   * `onWritable`. The call ends with status OK after the last byte. Writing more than the announced size throws.
   */
  write(bytes: Uint8Array): boolean;
  /** Calls `run` each time the queue drains after `write` returned false. Replaces any previous listener. */
  onWritable(run: () => void): void;
  /** Abandons a response that cannot be completed, and resets the stream with INTERNAL_ERROR. */
  abort(): void;
}

/** A bidirectional streaming call. It stays open after the client's half-close, until `end` is called. */
export interface StreamCall extends ServerCall {
  /** Sets the message listener. Messages are buffered until one is set. */
  onMessage(run: (message: Uint8Array) => void): void;
  /** Calls `run` once after the client's last message has been delivered. */
  onHalfClose(run: () => void): void;
  /** Sends the response headers now instead of with the first message, optionally with metadata. */
  sendHeaders(metadata?: Metadata): void;
  /** Queues a message, which must not be modified afterwards. Returns false on backpressure: wait for `onWritable`. */
  send(message: Uint8Array): boolean;
  /**
   * Like `send`, but calls `encode` synchronously to write the `sizeBytes` bytes of the message into the buffer that it
   * is given.
   */
  sendWith(sizeBytes: number, encode: EncodeMessage): boolean;
  /** Like `send`, but takes `count` concatenated messages that each already have gRPC's 5-byte prefix. */
  sendFramed(frames: Uint8Array, count: number): boolean;
  /**
   * Starts a message of `sizeBytes` bytes that is too large to buffer. Send nothing else until `sendPiece` has written
   * all of it. If the call ends before that, the stream is reset with INTERNAL_ERROR, because no status can follow an
   * incomplete message.
   */
  beginMessage(sizeBytes: number): void;
  /**
   * Sends the next bytes after `beginMessage`. Do not modify them afterwards. Returns false if any data had to be
   * queued.
   */
  sendPiece(bytes: Uint8Array): boolean;
  /** Calls `run` each time the queue drains after `send` returned false. */
  onWritable(run: () => void): void;
  /**
   * Enables extra backpressure: after sending small messages, `sendFramed` and `sendWith` return false if the client
   * has more than half a flow-control window of unread data. This backpressure lasts at most 100 ms. Use it in handlers
   * that can batch their pending messages.
   */
  limitUnread(): void;
  /**
   * Enables a send deadline: the call is cancelled if the client reads too slowly for too long. Use it in handlers that
   * hold resources on the client's behalf.
   */
  limitStalls(): void;
  /** The bytes that wait for the client to read. Absent if the call is not served directly on a connection. */
  readonly queuedBytes?: number;
  /** Ends the call after the queued messages. The default status is OK. */
  end(status?: GrpcStatus): void;
  /** Pauses message delivery. Per-stream flow control then slows the client without affecting other calls. */
  pauseReading(): void;
  /** Resumes message delivery after `pauseReading`. */
  resumeReading(): void;
}

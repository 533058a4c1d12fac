/** The handler's view of plain (non-gRPC) HTTP/2 requests. Methods are no-ops once the exchange has ended. */
import type { OutgoingField, PeerInfo } from "../http2/index.ts";
import type { HttpHead } from "./http-head.ts";

/**
 * Is called with each piece of one streamed body, in order. Returns the offset in the piece at which its last whole
 * message ends, or 0 if none ends there.
 */
export type MessageBoundary = (piece: Uint8Array) => number;

/** Handles the non-gRPC requests of a connection. */
export interface HttpService {
  /** Maximum size of a buffered request body, in bytes. */
  readonly bodySizeMax: number;
  /**
   * Returns a boundary if the request's body is a stream of messages. The request is then served with its first
   * message, and the limits on size and time apply to each message.
   */
  boundaryFor?(head: HttpHead): MessageBoundary | undefined;
  /** Handles a request once its body is complete or known to be too large. Must not throw. */
  serve(exchange: HttpExchange): void;
}

/** An HTTP request and its response, which may be sent asynchronously. */
export interface HttpExchange {
  readonly head: HttpHead;
  /**
   * The complete request body, as a view that stays valid. If the body exceeds `bodySizeMax`, this is `"too large"`,
   * and the rest of the body is discarded.
   */
  readonly body: Uint8Array | "too large";
  /**
   * Resolves with the next whole messages after those in `body`, or with undefined at the end of the request. It is
   * present only if the client was still sending a stream of messages. Call it again only after it has resolved.
   */
  readonly read?: (() => Promise<Uint8Array | undefined>) | undefined;
  readonly peer: PeerInfo;
  /** Whether the stream was reset or the connection was lost. */
  readonly cancelled: boolean;
  /** Calls `run` once if the exchange is cancelled before the response is complete. Replaces any previous listener. */
  onCancel(run: () => void): void;
  /** Whether `begin` has already sent the response headers. */
  readonly hasHead: boolean;
  /** Sends the status and headers. If `isWhole` is true, this also ends the response, which has no body. */
  begin(status: number, fields: readonly OutgoingField[], isWhole: boolean): void;
  /** Queues body bytes, which must not be modified afterwards. Returns false on backpressure: wait for `onWritable`. */
  write(bytes: Uint8Array): boolean;
  /**
   * Calls `run` each time the queue drains after `write` returned false, and on cancellation. Replaces any previous
   * listener.
   */
  onWritable(run: () => void): void;
  /** Ends the response body, after sending `bytes` if given. */
  end(bytes?: Uint8Array): void;
  /** Abandons a started response, and resets the stream with INTERNAL_ERROR. */
  abort(): void;
  /** Rejects the request unprocessed, with REFUSED_STREAM, so that the client can safely retry it. */
  refuse(): void;
}

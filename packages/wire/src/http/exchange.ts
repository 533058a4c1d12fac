/** The handler's view of plain (non-gRPC) HTTP/2 requests. Methods are no-ops once the exchange has ended. */
import type { OutgoingField, PeerInfo } from "../http2/index.ts";
import type { HttpHead } from "./http-head.ts";

/** Handles the non-gRPC requests of a connection. */
export interface HttpService {
  /** Maximum size of a buffered request body, in bytes. */
  readonly bodySizeMax: number;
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

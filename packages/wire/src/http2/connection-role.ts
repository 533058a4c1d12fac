/** The layer above an HTTP/2 connection: a gRPC server, which accepts streams, or a gRPC client, which opens them. */
import type { HeaderBlock } from "../hpack/index.ts";
import type { Http2Stream } from "./stream.ts";

/**
 * The client or server logic on top of an HTTP/2 connection: it creates the streams and receives the connection's
 * lifecycle events. A server can implement the methods marked "Clients only" as no-ops, and vice versa.
 */
export interface ConnectionRole {
  readonly isServer: boolean;
  /**
   * Servers only. Returns a new stream for the request whose headers are `block`, or undefined after rejecting the
   * request with `refuse`.
   */
  openStream(id: number, block: HeaderBlock): Http2Stream | undefined;
  /**
   * Clients only. Called when it may be possible to open another stream: after the peer's SETTINGS, or when a stream
   * ends.
   */
  onCapacity(): void;
  /** Clients only. Called when no more streams can be opened, after GOAWAY or when stream IDs run out. */
  onGoAway(): void;
  /** Called once, when the connection has ended and before its streams are reset. */
  onClosed(reason: string): void;
  /** Called for all bytes read from or written to the transport. */
  onTraffic(receivedBytes: number, sentBytes: number): void;
}

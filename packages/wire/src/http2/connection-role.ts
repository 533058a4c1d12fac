/** The layer above an HTTP/2 connection: a gRPC server, which accepts streams, or a gRPC client, which opens them. */
import type { HeaderBlock } from "../hpack/index.ts";
import type { Http2Stream } from "./stream.ts";

/**
 * Creates the streams of a connection and receives its lifecycle events. A server can implement the methods marked
 * "Client" as no-ops, and vice versa.
 */
export interface ConnectionRole {
  readonly isServer: boolean;
  /** Server: returns a stream for the request `block`, or undefined after rejecting it with `refuse`. */
  openStream(id: number, block: HeaderBlock): Http2Stream | undefined;
  /** Client: called when another stream may be available, after the peer's SETTINGS or the end of a stream. */
  onCapacity(): void;
  /** Client: called when no more streams can be opened, after GOAWAY or when stream IDs run out. */
  onGoAway(): void;
  /** Called once, when the connection has ended and before its streams are reset. */
  onClosed(reason: string): void;
  /** Called for all bytes read from or written to the transport. */
  onTraffic(receivedBytes: number, sentBytes: number): void;
}

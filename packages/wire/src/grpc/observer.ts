/** Hooks for a server's metrics. Methods are called in the hot path and must be cheap. */

import type { PeerInfo } from "../http2/index.ts";
import type { Metadata } from "./metadata.ts";

/** Receives server events, for metrics and tracing. */
export interface WireObserver {
  /** Called when a call of a registered method starts. Calls with the same header block share the metadata object. */
  onCallStarted(path: string, metadata: Metadata): void;
  /** Called when a call ends, with its status code: CANCELLED (1) if it was cancelled. */
  onCallHandled(path: string, code: number, call: HandledCall): void;
  /** Called for each received message. Streaming calls also pass the call and the message; read them synchronously. */
  onMessageReceived(path: string, call?: HandledCall, message?: Uint8Array): void;
  onMessageSent(path: string): void;
  /** Called for bytes read from or written to the transport, including framing. */
  onTraffic(receivedBytes: number, sentBytes: number): void;
}

/** Details of a call, passed to a `WireObserver`. The observer must read them before its callback returns. */
export interface HandledCall {
  /** Start time of the call, on the server's clock. */
  readonly startedMs: number;
  readonly peer: PeerInfo;
  readonly metadata: Metadata;
  /** The request of a unary call; undefined for streams. */
  readonly message: Uint8Array | undefined;
  /** The label that the handler of a unary call set, if any. */
  readonly observedAs?: string | undefined;
  /** Size in bytes of a unary call's response; 0 if there is none. */
  readonly answerBytes: number;
}

/** An observer that ignores all events. */
export const silentObserver: WireObserver = {
  onCallStarted() {},
  onCallHandled() {},
  onMessageReceived() {},
  onMessageSent() {},
  onTraffic() {},
};

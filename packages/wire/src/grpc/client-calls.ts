/** The caller's view of unary and streaming client calls. */
import type { Metadata } from "./metadata.ts";

/** Status with which a call ended. */
export interface CallEnd {
  /** The gRPC status code; 0 means OK. */
  readonly code: number;
  readonly message: string;
  readonly trailers: Metadata;
  /** True if the server certainly did not process the call, so a retry cannot execute it twice. */
  readonly isUnprocessed: boolean;
}

/** The outcome of a unary call. */
export type UnaryResult =
  | { readonly ok: true; readonly message: Uint8Array; readonly trailers: Metadata }
  | ({ readonly ok: false } & CallEnd);

/** Handle of an in-flight client call. */
export interface ClientCall {
  /** Cancels the call: it ends with CANCELLED (1) and its stream is reset. */
  cancel(): void;
}

/** Receives the events of a streaming call. `onEnd` is called exactly once, last. */
export interface ClientStreamListener {
  onHeaders?(metadata: Metadata): void;
  onMessage(message: Uint8Array): void;
  onEnd(end: CallEnd): void;
  /** Called when the queue drains after `send` returned false. */
  onWritable?(): void;
}

/** Handle of an in-flight streaming call. */
export interface ClientStream extends ClientCall {
  /** Queues a message, which must not be modified afterwards. Returns false on backpressure: wait for `onWritable`. */
  send(message: Uint8Array): boolean;
  /** Closes the sending side of the call. Responses are still received. */
  halfClose(): void;
  /** Pauses message delivery until `resumeReading`. */
  pauseReading(): void;
  /** Resumes message delivery after `pauseReading`. */
  resumeReading(): void;
}

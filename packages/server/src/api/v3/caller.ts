/** The client on whose behalf an in-process call is made. */
import type { Metadata, PeerInfo, ReplyPieces, WireObserver } from "@etcd-ts/wire";
import type { ClientSignal, Clock } from "../../ports/index.ts";

/** A gRPC server's metrics observer and a clock, for calls that bypass that server. */
export interface CallObserver {
  readonly observer: WireObserver;
  readonly clock: Clock;
}

/** Describes the connection of a call and, for an in-process call, where the call came from. */
export interface CallPeer extends PeerInfo {
  /**
   * Set for a call from the JSON gateway. A common name does not authenticate there, so the certificate is passed here
   * and not in `tls`.
   */
  readonly gateway?: {
    readonly commonName: string;
    readonly uris?: readonly string[] | undefined;
    /**
     * Returns whether the client has closed at least its half of the connection, which by itself does not cancel the
     * call.
     */
    readonly hasLeft?: (() => boolean) | undefined;
  };
  /** The actor of an in-process connection. It is never read from a request, so no network client can set it. */
  readonly actor?: string | undefined;
  /** Set for a call that another call makes internally, such as the Txn of a Lock call. */
  readonly isNested?: true;
  /** For a nested call, the method path of the outer call that made it. */
  readonly outerMethod?: string;
}

/** A sink for the pieces of a large response, with backpressure. */
export type PieceReceiver = Pick<ReplyPieces, "write" | "onWritable">;

/** The identity and cancellation signal of an in-process call. */
export interface Caller {
  readonly metadata: Metadata;
  readonly peer: CallPeer;
  /** Aborted when the client no longer waits for the response. */
  readonly signal: ClientSignal;
  /** Records metrics for the calls; absent if they are part of an outer call that is already counted. */
  readonly observed?: CallObserver | undefined;
  /**
   * Returns the sink for a response that the handler writes in pieces. If it is used, the call itself resolves with an
   * empty response.
   */
  readonly receivePieces?: ((sizeBytes: number) => PieceReceiver) | undefined;
}

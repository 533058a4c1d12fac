/**
 * One HTTP/2 stream. Calls subclass it, so that each call is a single object. The connection and the subclass share its
 * fields. Times are integer milliseconds with 0 for none, so that V8 stores them as small integers.
 */
import type { HeaderBlock, HpackEncoder } from "../hpack/index.ts";
import type { OutputBuffer } from "../lib/index.ts";
import type { ByteStream, WireClock } from "./byte-stream.ts";
import type { WireLimits } from "./limits.ts";
import type { PeerSettings } from "./settings.ts";

/** The parts of a connection that its streams depend on, documented in `Http2Connection`. */
export interface StreamConnection {
  readonly limits: WireLimits;
  readonly clock: WireClock;
  readonly transport: ByteStream;
  readonly out: OutputBuffer;
  readonly encoder: HpackEncoder;
  readonly peerSettings: PeerSettings;
  readonly nowMs: number;
  readonly isBlocked: boolean;
  readonly scheduler: {
    windowBytes: number;
    enqueue(stream: Http2Stream, bytes: Uint8Array): void;
    ready(stream: Http2Stream): void;
  };
  readonly inbound: {
    readonly uploads: {
      onPart(stream: Http2Stream, part: { sizeBytes: number; receivedBytes: number }): boolean;
      holdsBack(stream: Http2Stream): boolean;
      awaitResponse(stream: Http2Stream): void;
      release(stream: Http2Stream): void;
    };
    hold(stream: Http2Stream, sizeBytes: number): void;
    release(stream: Http2Stream, sizeBytes: number): void;
    abort(stream: Http2Stream, code: number): undefined;
  };
  readonly guard: { wakeAt(dueMs: number): void };
  canSend(stream: Http2Stream, sizeBytes: number): boolean;
  hasSent(isUseful: boolean): void;
  scheduleFlush(): void;
  writeOut(): void;
  finishLocal(stream: Http2Stream): void;
  reset(stream: Http2Stream, code: number): void;
}

/** Base class of all HTTP/2 streams. The connection reports stream events through the abstract methods. */
export abstract class Http2Stream {
  readonly connection: StreamConnection;
  /** The stream ID; 0 until a client stream is opened. */
  id: number;
  /** Send window in bytes. May be negative after the peer lowers its initial window size. */
  sendWindow: number;
  /** Bytes received and not yet credited by a WINDOW_UPDATE; negative if credit was granted in advance. */
  receiveUsed = 0;
  /** The part of `receiveUsed` that is buffered for a paused reader. */
  heldBytes = 0;
  /** Remaining bytes of the declared content-length, or -1 if there is none. */
  expectedBytes = -1;
  /** Whether the peer has sent END_STREAM. */
  remoteClosed = false;
  /** Whether our side of the stream has ended. */
  localClosed = false;
  /** Whether the response headers were sent. Only a server uses this field. */
  hasHead = false;
  /** Whether the stream was removed from its connection: closed, reset or disconnected. */
  isGone = false;
  /** The time at which `onDeadline` is called, or 0 for no deadline. */
  expiresMs = 0;
  /** Time at which the connection resets this stream if it is still stalled, or 0 for no deadline. */
  guardMs = 0;
  /** Chunks waiting for flow control or the transport, in order; undefined if there are none. */
  queue: Uint8Array[] | undefined = undefined;
  /** Total size of the queued chunks, in bytes. */
  queuedBytes = 0;
  /** Whether the stream is in the scheduler's ready queue. */
  isReady = false;
  /** Whether to set END_STREAM on the last queued DATA frame. */
  endsWithData = false;
  /** Internal to `StreamTable`: the next stream in the same hash bucket. */
  alike: Http2Stream | undefined = undefined;

  constructor(connection: StreamConnection, id: number) {
    this.connection = connection;
    this.id = id;
    this.sendWindow = connection.peerSettings.initialWindowSize;
  }

  /** Whether `onData` keeps no reference to its bytes, which saves a copy of each frame. */
  get borrowsData(): boolean {
    return false;
  }

  /** Called with response headers, or with trailers if `endStream` is set. */
  abstract onHeaders(block: HeaderBlock, endStream: boolean): void;
  /**
   * Called with DATA payload in `bytes[start, end)`, which is never empty. The bytes stay valid after the call, unless
   * the stream `borrowsData`.
   */
  abstract onData(bytes: Uint8Array, start: number, end: number): void;
  /** Called when the peer has sent END_STREAM. */
  abstract onRemoteEnd(): void;
  /** Called when either end resets the stream, or the connection is lost (code -1). */
  abstract onReset(code: number): void;
  /** Called when the `expiresMs` deadline expires. */
  abstract onDeadline(): void;
  /** Called after part of the stream's queued data has been sent. */
  abstract onSent(): void;
  /** Called after the peer changed the stream's send window. */
  onCredit(): void {}
}

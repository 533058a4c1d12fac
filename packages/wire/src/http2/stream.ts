/**
 * One HTTP/2 stream. Calls are subclasses of it, so that a call is one object. The fields belong to the engine:
 * subclasses read them and go through the connection to change them. Times are whole milliseconds and 0 stands for
 * none, which keeps the fields small integers.
 */
import type { HeaderBlock, HpackEncoder } from "../hpack/index.ts";
import type { OutputBuffer } from "../lib/index.ts";
import type { ByteStream, WireClock } from "./byte-stream.ts";
import type { WireLimits } from "./limits.ts";
import type { PeerSettings } from "./settings.ts";

/** Parts of a connection that its streams work with; `Http2Connection` says what each does. */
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

/** Base of every exchange on a connection; the abstract methods tell it what the peer and the engine do. */
export abstract class Http2Stream {
  readonly connection: StreamConnection;
  /** 0 until a client's stream is opened. */
  id: number;
  /** Bytes the peer lets us send; negative after it shrank the window. */
  sendWindow: number;
  /** Bytes received that no WINDOW_UPDATE gave back; negative where window was granted in advance. */
  receiveUsed = 0;
  /** Of these, bytes kept because the reader paused. */
  heldBytes = 0;
  /** Left of an announced content-length, or -1. */
  expectedBytes = -1;
  /** The peer finished its side. */
  remoteClosed = false;
  /** Whether our side of the stream has ended. */
  localClosed = false;
  /** Server: response headers went out. */
  hasHead = false;
  /** Closed, reset or lost: the connection knows it no more. */
  isGone = false;
  /** When `onDeadline` is due, or 0. */
  expiresMs = 0;
  /** When the engine gives the stream up, or 0. */
  guardMs = 0;
  /** Bytes that wait for a window or for the transport, in order; undefined when there are none. */
  queue: Uint8Array[] | undefined = undefined;
  /** Sum of the queued chunks, in bytes. */
  queuedBytes = 0;
  /** Whether the scheduler has it in its queue. */
  isReady = false;
  /** Whether the end of the queue is the end of our side. */
  endsWithData = false;
  /** For the connection's table alone: the next open stream in its bucket. */
  alike: Http2Stream | undefined = undefined;

  constructor(connection: StreamConnection, id: number) {
    this.connection = connection;
    this.id = id;
    this.sendWindow = connection.peerSettings.initialWindowSize;
  }

  /** A further header block: a response, or trailers when `endStream`. */
  abstract onHeaders(block: HeaderBlock, endStream: boolean): void;
  /** Payload in `bytes[start, end)`, never empty; the bytes stay valid. */
  abstract onData(bytes: Uint8Array, start: number, end: number): void;
  /** The peer finished its side in order. */
  abstract onRemoteEnd(): void;
  /** The stream is gone before its time: reset by either end, or the connection was lost. */
  abstract onReset(code: number): void;
  /** Called when `expiresMs` has come. */
  abstract onDeadline(): void;
  /** Some of the queue has left. */
  abstract onSent(): void;
  /** The peer made the stream's window larger. */
  onCredit(): void {}
}

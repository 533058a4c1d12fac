/**
 * A plain HTTP request and response on one stream. The request body is buffered, with a size limit and a deadline:
 * as a whole, or message by message. The response is subject to flow control, and the stream is reset if the client
 * reads too slowly for too long.
 */
import { HeaderField } from "../hpack/index.ts";
import {
  ErrorCode,
  type Http2Connection,
  Http2Stream,
  type OutgoingField,
  type PeerInfo,
  SendDeadline,
  writeHeaders,
} from "../http2/index.ts";
import { OutputBuffer } from "../lib/index.ts";
import type { HttpExchange, HttpService, MessageBoundary } from "./exchange.ts";
import type { HttpHead } from "./http-head.ts";
import { LaterMessages } from "./later-messages.ts";

/** The request head and the service that handles the request. */
export interface HttpCallParts {
  readonly head: HttpHead;
  readonly service: HttpService;
}

const noBytes = new Uint8Array(0);
const initialBodyBytes = 4096;
const continueFields: readonly OutgoingField[] = [{ field: new HeaderField(":status", "100"), repeats: false }];

/** Implements `HttpExchange` on an HTTP/2 stream. */
export class HttpCall extends Http2Stream implements HttpExchange {
  readonly head: HttpHead;
  body: Uint8Array | "too large" = noBytes;
  cancelled = false;
  readonly #service: HttpService;
  readonly #sendDeadline: SendDeadline;
  /** The body or message received so far, if it spans several frames. */
  #pieces: OutputBuffer | undefined;
  /** Defined if the body is a stream of messages. */
  #boundary: MessageBoundary | undefined;
  #later: LaterMessages | undefined;
  #isServed = false;
  #isEnded = false;
  #needsDrain = false;
  #cancelListener: (() => void) | undefined;
  #writableListener: (() => void) | undefined;

  constructor(connection: Http2Connection, id: number, { head, service }: HttpCallParts) {
    super(connection, id);
    this.head = head;
    this.#service = service;
    this.#sendDeadline = new SendDeadline(this);
    this.guardMs = Math.ceil(connection.nowMs + connection.limits.requestDeadlineMs);
    connection.guard.wakeAt(this.guardMs);
  }

  /**
   * Prepares to read the body: serves the request at once if its content-length is too large, and otherwise honors
   * `Expect: 100-continue`.
   */
  expectBody(): void {
    this.#boundary = this.#service.boundaryFor?.(this.head);

    if (this.#boundary === undefined && this.expectedBytes > this.#service.bodySizeMax) this.#serve("too large");
    else if (this.head.headers["expect"]?.toLowerCase() === "100-continue")
      writeHeaders(this.connection, continueFields, { id: this.id, endStream: false });
  }

  override onData(bytes: Uint8Array, start: number, end: number): void {
    if (this.#isServed && this.#later === undefined) return;

    const piece = bytes.subarray(start, end);
    if ((this.#pieces?.length ?? 0) + piece.length > this.#service.bodySizeMax) {
      if (this.#isServed) this.connection.inbound.abort(this, ErrorCode.enhanceYourCalm);
      else this.#serve("too large");
    } else if (this.#boundary !== undefined && (this.#isServed || !this.remoteClosed)) {
      this.#takeMessages(piece, this.#boundary(piece));
    } else if (this.remoteClosed && this.#pieces === undefined) this.body = piece;
    else this.#collect(piece);
  }

  /** Passes on the messages that end at `end` of a piece, and keeps the start of the next one. */
  #takeMessages(piece: Uint8Array, end: number): void {
    this.#later?.gate.beforeData(piece.length);
    if (end > 0) this.#passOn(joined(this.#pieces?.view() ?? noBytes, piece.subarray(0, end)));
    if (end === piece.length || this.isGone) return;

    if (this.#isServed && this.#pieces === undefined) this.#awaitMessage();
    this.#collect(piece.subarray(end));
  }

  #passOn(messages: Uint8Array): void {
    this.#dropPieces();
    this.expiresMs = 0;

    if (this.#later === undefined) {
      this.#later = new LaterMessages(this);
      this.#serve(messages);
    } else if (!this.#later.gate.push(messages)) this.connection.inbound.abort(this, ErrorCode.enhanceYourCalm);
  }

  /** Starts the deadline of a later message. `guardMs` belongs to the response by then. */
  #awaitMessage(): void {
    const { nowMs, limits, guard } = this.connection;
    this.expiresMs = Math.ceil(nowMs + limits.requestDeadlineMs);
    guard.wakeAt(this.expiresMs);
  }

  get read(): HttpExchange["read"] {
    return this.#later?.read;
  }

  #collect(piece: Uint8Array): void {
    this.#pieces ??= new OutputBuffer(initialBodyBytes);
    const at = this.#pieces.reserve(piece.length);
    this.#pieces.bytes.set(piece, at);
    const { inbound } = this.connection;
    const receivedBytes = this.#pieces.length;
    const declaredBytes = this.expectedBytes >= 0 ? receivedBytes + this.expectedBytes : Number.POSITIVE_INFINITY;
    const sizeBytes = Math.min(declaredBytes, this.#service.bodySizeMax);
    if (!inbound.uploads.onPart(this, { sizeBytes, receivedBytes })) inbound.abort(this, ErrorCode.enhanceYourCalm);
  }

  /** Drops the partial body and releases it from the upload throttle. */
  #dropPieces(): void {
    this.connection.inbound.uploads.release(this);
    this.#pieces = undefined;
  }

  override onRemoteEnd(): void {
    if (!this.#isServed) this.#serve(this.#pieces?.view() ?? this.body);
    else if (this.#pieces !== undefined) this.#passOn(this.#pieces.view());
    this.#later?.gate.end();
  }

  #serve(body: Uint8Array | "too large"): void {
    this.#dropPieces();
    this.#isServed = true;
    this.guardMs = 0;
    this.body = body;
    this.#service.serve(this);
  }

  get peer(): PeerInfo {
    return this.connection.transport.peer;
  }

  onCancel(run: () => void): void {
    this.#cancelListener = run;
  }

  onWritable(run: () => void): void {
    this.#writableListener = run;
  }

  begin(status: number, fields: readonly OutgoingField[], isWhole: boolean): void {
    if (this.isGone || this.hasHead) return;
    this.hasHead = true;
    const all = [{ field: new HeaderField(":status", String(status)), repeats: false }, ...fields];
    writeHeaders(this.connection, all, { id: this.id, endStream: isWhole });
    this.connection.hasSent(true);
    if (isWhole) {
      this.#isEnded = true;
      this.connection.finishLocal(this);
    }
    this.connection.scheduleFlush();
  }

  write(bytes: Uint8Array): boolean {
    if (this.isGone || this.#isEnded) return false;
    this.#send(bytes);
    const hasRoom = this.queuedBytes <= this.connection.limits.sendHighWaterSize;
    this.#needsDrain ||= !hasRoom;
    return hasRoom;
  }

  end(bytes: Uint8Array = noBytes): void {
    if (this.isGone || this.#isEnded) return;
    this.#isEnded = true;
    this.endsWithData = true;
    this.#send(bytes);
  }

  #send(bytes: Uint8Array): void {
    this.connection.scheduler.enqueue(this, bytes);
    this.#sendDeadline.onQueueChange();
    this.connection.scheduleFlush();
  }

  abort(): void {
    this.connection.reset(this, ErrorCode.internalError);
  }

  refuse(): void {
    this.connection.reset(this, ErrorCode.refusedStream);
  }

  override onSent(): void {
    this.#sendDeadline.onQueueChange();
    if (!this.#needsDrain || this.queuedBytes * 2 > this.connection.limits.sendHighWaterSize) return;
    this.#needsDrain = false;
    this.#writableListener?.();
  }

  override onReset(): void {
    this.#dropPieces();
    this.#later?.cancel();
    this.cancelled = true;
    this.#cancelListener?.();
    this.#writableListener?.();
  }

  /** Ignores request trailers, which no handler uses. */
  override onHeaders(): void {}

  /** Resets the stream because a later message is overdue, unless it is this side that withholds the credit. */
  override onDeadline(): void {
    const { inbound } = this.connection;
    if (this.heldBytes > 0 || inbound.uploads.holdsBack(this)) this.#awaitMessage();
    else inbound.abort(this, ErrorCode.cancel);
  }
}

function joined(first: Uint8Array, second: Uint8Array): Uint8Array {
  const whole = new Uint8Array(first.length + second.length);
  whole.set(first);
  whole.set(second, first.length);
  return whole;
}

/**
 * A plain HTTP request and response on one stream. The request body is buffered, with a size limit and a deadline. The
 * response is subject to flow control, and the stream is reset if the client reads too slowly for too long.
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
import type { HttpExchange, HttpService } from "./exchange.ts";
import type { HttpHead } from "./http-head.ts";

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
  /** The body received so far, if it spans several frames. */
  #pieces: OutputBuffer | undefined;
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
    if (this.expectedBytes > this.#service.bodySizeMax) this.#serve("too large");
    else if (this.head.headers["expect"]?.toLowerCase() === "100-continue")
      writeHeaders(this.connection, continueFields, { id: this.id, endStream: false });
  }

  override onData(bytes: Uint8Array, start: number, end: number): void {
    if (this.#isServed) return;
    const size = (this.#pieces?.length ?? 0) + end - start;
    if (size > this.#service.bodySizeMax) this.#serve("too large");
    else if (this.remoteClosed && this.#pieces === undefined) this.body = bytes.subarray(start, end);
    else this.#collect(bytes.subarray(start, end));
  }

  #collect(piece: Uint8Array): void {
    this.#pieces ??= new OutputBuffer(initialBodyBytes);
    const at = this.#pieces.reserve(piece.length);
    this.#pieces.bytes.set(piece, at);
    const { inbound } = this.connection;
    const receivedBytes = this.#pieces.length;
    const sizeBytes = this.expectedBytes >= 0 ? receivedBytes + this.expectedBytes : this.#service.bodySizeMax;
    if (!inbound.uploads.onPart(this, { sizeBytes, receivedBytes })) inbound.abort(this, ErrorCode.enhanceYourCalm);
  }

  /** Drops the partial body and releases it from the upload throttle. */
  #dropPieces(): void {
    this.connection.inbound.uploads.release(this);
    this.#pieces = undefined;
  }

  override onRemoteEnd(): void {
    if (!this.#isServed) this.#serve(this.#pieces?.view() ?? this.body);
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
    this.cancelled = true;
    this.#cancelListener?.();
    this.#writableListener?.();
  }

  /** Ignores request trailers, which no handler uses. */
  override onHeaders(): void {}

  override onDeadline(): void {}
}

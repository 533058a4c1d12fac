/**
 * An HTTP request and its answer on a stream of their own. The body is collected up to a bound and within a deadline, the answer waits
 * for the client's windows, and a client that takes too little for too long loses the stream.
 */
import { HeaderField } from "../hpack/index.ts";
import {
  ErrorCode,
  type Http2Connection,
  Http2Stream,
  type OutgoingField,
  type PeerInfo,
  SendPatience,
  writeHeaders,
} from "../http2/index.ts";
import { OutputBuffer } from "../lib/index.ts";
import type { HttpExchange, HttpService } from "./exchange.ts";
import type { HttpHead } from "./http-head.ts";

/** The parts that a request is made of, and who serves it. */
export interface HttpCallParts {
  readonly head: HttpHead;
  readonly service: HttpService;
}

const noBytes = new Uint8Array(0);
const initialBodyBytes = 4096;
const goOn: readonly OutgoingField[] = [{ field: new HeaderField(":status", "100"), repeats: false }];

/** See the top of this file. */
export class HttpCall extends Http2Stream implements HttpExchange {
  readonly head: HttpHead;
  body: Uint8Array | "too large" = noBytes;
  cancelled = false;
  readonly #service: HttpService;
  readonly #patience: SendPatience;
  /** The body as far as it came, when it comes in pieces. */
  #pieces: OutputBuffer | undefined;
  #isServed = false;
  #isEnded = false;
  #wantsRoom = false;
  #cancelListener: (() => void) | undefined;
  #writableListener: (() => void) | undefined;

  constructor(connection: Http2Connection, id: number, { head, service }: HttpCallParts) {
    super(connection, id);
    this.head = head;
    this.#service = service;
    this.#patience = new SendPatience(this);
    this.guardMs = Math.ceil(connection.nowMs + connection.limits.requestDeadlineMs);
    connection.guard.wakeAt(this.guardMs);
  }

  /** Begins to read a body, of which the head may tell that it is too large, or that its sender waits to be asked for it. */
  expectBody(): void {
    if (this.expectedBytes > this.#service.bodySizeMax) this.#serve("too large");
    else if (this.head.headers["expect"]?.toLowerCase() === "100-continue")
      writeHeaders(this.connection, goOn, { id: this.id, endStream: false });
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

  /** Gives back what is counted of an unfinished body. */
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
    this.#wantsRoom ||= !hasRoom;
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
    this.#patience.onQueueChange();
    this.connection.scheduleFlush();
  }

  abort(): void {
    this.connection.reset(this, ErrorCode.internalError);
  }

  refuse(): void {
    this.connection.reset(this, ErrorCode.refusedStream);
  }

  override onSent(): void {
    this.#patience.onQueueChange();
    if (!this.#wantsRoom || this.queuedBytes * 2 > this.connection.limits.sendHighWaterSize) return;
    this.#wantsRoom = false;
    this.#writableListener?.();
  }

  override onReset(): void {
    this.#dropPieces();
    this.cancelled = true;
    this.#cancelListener?.();
    this.#writableListener?.();
  }

  /** Trailers of a request; nobody asks for them. */
  override onHeaders(): void {}

  override onDeadline(): void {}
}

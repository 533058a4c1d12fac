/**
 * The common part of a client's unary and streaming calls: response headers and trailers, deadline, cancellation, and
 * the translation of HTTP/2 failures into gRPC codes ("Errors" in gRPC over HTTP2).
 */
import type { HeaderBlock } from "../hpack/index.ts";
import { connectionLost, ErrorCode, type StreamConnection } from "../http2/index.ts";
import type { CallEnd } from "./client-calls.ts";
import type { RequestOptions, RequestWriter } from "./client-request.ts";
import { type MessageIntake, MessageReceiver } from "./message-receiver.ts";
import { Metadata } from "./metadata.ts";
import { type ResponseFields, readResponse, statusOfHttp } from "./response-head.ts";
import { deadlineExceededText, GrpcCode } from "./status.ts";

const malformed = Symbol("malformed response");

/** The parts of `GrpcClient` that its calls depend on. */
export interface ClientCallOwner extends MessageIntake {
  readonly connection: StreamConnection;
  readonly writer: RequestWriter;
  /** Status message for calls that fail because the connection was lost. */
  readonly lostText: string;
  /** Removes a call from the queue of calls waiting for a stream. */
  withdraw(call: GrpcClientCall): void;
}

/** Base class of unary and streaming client calls. */
export abstract class GrpcClientCall extends MessageReceiver {
  readonly path: string;
  readonly options: RequestOptions;
  protected readonly owner: ClientCallOwner;
  /** Whether the end of the call has been reported to the caller. */
  protected isEnded = false;
  #head: ResponseFields | undefined = undefined;

  constructor(owner: ClientCallOwner, path: string, options: RequestOptions) {
    super(owner.connection, 0);
    this.owner = owner;
    this.path = path;
    this.options = options;
  }

  /** Sends the headers and any queued messages. Called right after the stream is opened. */
  abstract begin(): void;
  /** Called when the response headers arrive. */
  protected abstract onHead(metadata: Metadata): void;
  /** Reports the end of the call to the caller. Called exactly once. */
  protected abstract onEnded(end: CallEnd): void;

  cancel(): void {
    this.giveUp(GrpcCode.cancelled, "context canceled");
  }

  /**
   * Ends the call locally with the given status. By default, a call without a stream ID is reported as not processed by
   * the server, because it was never sent.
   */
  giveUp(code: number, message: string, isUnprocessed = this.id === 0): void {
    this.endWith({ code, message, trailers: Metadata.empty, isUnprocessed });
  }

  /** Releases the stream and reports the end of the call. Does nothing if the call has already ended. */
  protected endWith(end: CallEnd): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.dropAssembly();
    const { connection } = this;
    if (this.id === 0) this.owner.withdraw(this);
    else if (!this.isGone && !(this.remoteClosed && this.localClosed)) connection.reset(this, ErrorCode.cancel);
    this.onEnded(end);
  }

  override onHeaders(block: HeaderBlock, endStream: boolean): void {
    if (this.isEnded) return;
    if (block.memo === undefined) block.memo = readResponse(block) ?? malformed;
    if (block.memo === malformed) {
      this.giveUp(GrpcCode.internal, "malformed response headers");
      return;
    }
    const fields = block.memo as ResponseFields;
    if (this.#head === undefined && fields.httpStatus.startsWith("1") && !endStream) return;
    if (endStream) this.#trailers(fields);
    else if (this.#head !== undefined) this.giveUp(GrpcCode.internal, "a response has two header sections");
    else this.#headers(fields);
  }

  #headers(fields: ResponseFields): void {
    this.#head = fields;
    if (!fields.isGrpc || fields.httpStatus !== "200") {
      const { code, message } = statusOfHttp(fields);
      this.giveUp(code, message);
    } else this.onHead(fields.metadata);
  }

  #trailers(fields: ResponseFields): void {
    const { code, message, metadata } = fields;
    if (code >= 0) this.end({ code, message, trailers: metadata, isUnprocessed: false });
    else if (this.#head === undefined && !fields.isGrpc)
      this.endWith({ ...statusOfHttp(fields), trailers: metadata, isUnprocessed: false });
    else this.giveUp(GrpcCode.unknown, "the server sent no grpc-status");
  }

  /** Called with the status from the server's trailers. */
  protected end(end: CallEnd): void {
    this.endWith(end);
  }

  override onRemoteEnd(): void {
    if (!this.isEnded) this.giveUp(GrpcCode.internal, "server closed the stream without sending trailers");
  }

  override onReset(code: number): void {
    if (this.isEnded) return;
    const name = Object.entries(ErrorCode).find(([, known]) => known === code)?.[0] ?? String(code);
    if (code === connectionLost) this.giveUp(GrpcCode.unavailable, this.owner.lostText);
    else {
      const text = `stream terminated by RST_STREAM with error code: ${name}`;
      this.giveUp(codeOfReset(code), text, code === ErrorCode.refusedStream);
    }
  }

  override onDeadline(): void {
    this.giveUp(GrpcCode.deadlineExceeded, deadlineExceededText);
  }

  protected override onBadMessage(code: number, message: string): void {
    this.giveUp(code, message);
  }

  protected override get intake(): MessageIntake {
    return this.owner;
  }

  protected override get peerEncoding(): string {
    return this.#head?.encoding ?? "";
  }

  protected override get wantsMessages(): boolean {
    return !this.isEnded && this.#head !== undefined;
  }
}

function codeOfReset(code: number): number {
  if (code === ErrorCode.refusedStream) return GrpcCode.unavailable;
  if (code === ErrorCode.cancel) return GrpcCode.cancelled;
  if (code === ErrorCode.enhanceYourCalm) return GrpcCode.resourceExhausted;
  if (code === ErrorCode.inadequateSecurity) return GrpcCode.permissionDenied;
  return GrpcCode.internal;
}

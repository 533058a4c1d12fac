/**
 * A unary server call. The handler runs as soon as the message is complete, while its input chunk is still being
 * processed, so synchronous responses to one chunk share one write. Asynchronous responses are batched until the end of
 * the event loop turn, or of the next turn if many streams are open: see `scheduleFlush` in `http2/connection.ts`.
 */
import { ErrorCode } from "../http2/index.ts";
import type { ReplyPieces, UnaryCall } from "./calls.ts";
import { type EncodeMessage, sendEncoded } from "./encoded-message.ts";
import type { Metadata } from "./metadata.ts";
import { PieceReply } from "./piece-reply.ts";
import type { RequestFields } from "./request-head.ts";
import { canSendMessage, flushSizeBytes, putMessage, queueMessage, spendWindow } from "./send-message.ts";
import { GrpcServerCall, type ServerCallOwner } from "./server-call.ts";
import { GrpcCode, type GrpcStatus } from "./status.ts";

const noBytes = new Uint8Array(0);
const okStatus: GrpcStatus = { code: GrpcCode.ok, message: "" };

/** A server call with one request and one response. */
export class GrpcUnaryCall extends GrpcServerCall implements UnaryCall {
  /** Keeps the hidden class alive: see "A warm member stays warm" in ADR 0017. */
  static readonly specimen = new GrpcUnaryCall(
    {
      connection: {
        peerSettings: { initialWindowSize: 0 },
        limits: { requestDeadlineMs: 0 },
        nowMs: 0,
        guard: { wakeAt() {} },
      },
    } as never,
    0,
    {} as never,
  );
  message: Uint8Array = noBytes;
  answerBytes = 0;
  observedAs: string | undefined = undefined;
  /** The handler registered with `GrpcServer.unary` for this call's path. */
  readonly #handler: (call: UnaryCall) => void;
  #hasMessage = false;
  /** The chunked response in progress, if any. */
  #pieces: PieceReply | undefined = undefined;

  constructor(
    owner: ServerCallOwner,
    id: number,
    request: { head: RequestFields; handler: (call: UnaryCall) => void },
  ) {
    super(owner, id, request.head);
    this.#handler = request.handler;

    const { limits, nowMs, guard } = owner.connection;
    this.guardMs = Math.ceil(nowMs + limits.requestDeadlineMs);
    guard.wakeAt(this.guardMs);
  }

  reply(message: Uint8Array, trailers?: Metadata): void {
    const size = message.length;
    if (trailers === undefined && this.#isDirect(size)) {
      const at = this.owner.writer.whole(this.id, size);
      putMessage(this.connection.out.bytes, at, message);
      this.#finished(size);
    } else if (!this.isAnswered) this.#replySlowly(size, () => queueMessage(this, message), trailers);
  }

  replyWith(sizeBytes: number, encode: EncodeMessage): void {
    if (this.#isDirect(sizeBytes)) {
      const at = this.owner.writer.whole(this.id, sizeBytes);
      encode(this.connection.out.bytes, at);
      this.#finished(sizeBytes);
    } else if (!this.isAnswered) this.#replySlowly(sizeBytes, () => sendEncoded(this, sizeBytes, encode));
  }

  replyInPieces(sizeBytes: number): ReplyPieces {
    const pieces = new PieceReply(this, sizeBytes, {
      onComplete: () => this.#completePieces(),
      onAbort: () => this.#endPieces(GrpcCode.internal, ErrorCode.internalError),
    });
    if (this.isAnswered) {
      pieces.shut();
      return pieces;
    }

    this.isAnswered = true;
    this.guardMs = 0;
    this.owner.writer.head(this.id, undefined);
    this.hasHead = true;

    this.#pieces = pieces;
    this.answerBytes = sizeBytes;
    pieces.begin();
    this.connection.scheduleFlush();
    return pieces;
  }

  #completePieces(): void {
    this.#pieces = undefined;
    this.owner.observer.onMessageSent(this.path);
    this.finish(okStatus);
  }

  /** Aborts a chunked response and resets the stream. */
  #endPieces(code: number, resetCode: number): void {
    this.#forgetPieces(code);
    this.connection.reset(this, resetCode);
  }

  #forgetPieces(code: number): void {
    if (this.#pieces === undefined) return;

    this.#pieces.shut();
    this.#pieces = undefined;
    this.owner.observer.onCallHandled(this.path, code, this);
  }

  fail(status: GrpcStatus): void {
    this.#pieces?.abort();
    if (this.isAnswered) return;

    this.guardMs = 0;
    if (status.isUnprocessed !== true) return this.finish(status);

    this.isAnswered = true;
    this.owner.observer.onCallHandled(this.path, status.code, this);
    this.connection.reset(this, ErrorCode.refusedStream);
  }

  /** Returns whether the response can be written straight into the output buffer, without queuing or splitting it. */
  #isDirect(sizeBytes: number): boolean {
    return !this.isAnswered && canSendMessage(this, sizeBytes);
  }

  /** Completes a call whose whole response is in the output buffer. */
  #finished(messageSize: number): void {
    const { connection, owner } = this;
    spendWindow(this, messageSize);
    this.isAnswered = true;
    this.guardMs = 0;
    this.answerBytes = messageSize;

    owner.observer.onMessageSent(this.path);
    owner.observer.onCallHandled(this.path, GrpcCode.ok, this);

    connection.hasSent(true);
    connection.finishLocal(this);
    if (connection.out.length > flushSizeBytes) connection.writeOut();
    connection.scheduleFlush();
  }

  /**
   * Sends a response that spans frames, must be queued or has trailers. `send` writes the message between headers and
   * trailers.
   */
  #replySlowly(messageSize: number, send: () => void, trailers?: Metadata): void {
    const { owner } = this;
    owner.writer.head(this.id, undefined);
    this.hasHead = true;
    send();

    this.answerBytes = messageSize;
    owner.observer.onMessageSent(this.path);
    this.finish(trailers === undefined ? okStatus : { ...okStatus, metadata: trailers });
  }

  protected override onAssembled(): void {
    this.connection.inbound.uploads.awaitResponse(this);
  }

  protected override onWholeMessage(message: Uint8Array): void {
    this.#hasMessage = true;
    this.guardMs = 0;
    this.message = message;

    this.owner.observer.onMessageReceived(this.path);
    this.#handler(this);
  }

  protected override get wantsMessages(): boolean {
    return !this.#hasMessage && !this.isAnswered;
  }

  override onSent(): void {
    super.onSent();
    this.#pieces?.onSent();
  }

  override onDeadline(): void {
    if (this.#pieces === undefined) super.onDeadline();
    else this.#endPieces(GrpcCode.deadlineExceeded, ErrorCode.cancel);
  }

  override onReset(code: number): void {
    this.#forgetPieces(GrpcCode.cancelled);
    super.onReset(code);
  }

  override onRemoteEnd(): void {
    if (this.#hasMessage || this.isAnswered) return;
    // The client ended the stream without a complete request. Respond as grpc-go does, which returns its reader's EOF
    // error with code UNKNOWN.
    this.fail({ code: GrpcCode.unknown, message: this.isMidMessage ? "unexpected EOF" : "EOF" });
  }
}

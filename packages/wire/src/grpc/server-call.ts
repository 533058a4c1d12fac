/**
 * The common part of a server's unary and streaming calls: request fields, deadline, cancellation, and sending the
 * trailers after any queued messages. A call object is also the call's `Http2Stream`.
 */
import type { HeaderBlock } from "../hpack/index.ts";
import { ErrorCode, type PeerInfo, type StreamConnection } from "../http2/index.ts";
import type { ServerCall } from "./calls.ts";
import { type MessageIntake, MessageReceiver } from "./message-receiver.ts";
import type { Metadata } from "./metadata.ts";
import type { HandledCall, WireObserver } from "./observer.ts";
import type { ReplyWriter } from "./reply-writer.ts";
import type { RequestFields } from "./request-head.ts";
import { deadlineExceededText, GrpcCode, type GrpcStatus } from "./status.ts";

/** The parts of `GrpcServerConnection` that its calls depend on. */
export interface ServerCallOwner extends MessageIntake {
  readonly connection: StreamConnection;
  readonly writer: ReplyWriter;
  readonly observer: WireObserver;
}

/** Base class of unary and streaming server calls. */
export abstract class GrpcServerCall extends MessageReceiver implements ServerCall, HandledCall {
  readonly #head: RequestFields;
  protected readonly owner: ServerCallOwner;
  readonly startedMs: number;
  /** Whether the handler has sent its final response, or the call was cancelled. */
  protected isAnswered = false;
  #isCancelled = false;
  #finalStatus: GrpcStatus | undefined = undefined;
  #cancelListener: (() => void) | undefined = undefined;

  constructor(owner: ServerCallOwner, id: number, head: RequestFields) {
    super(owner.connection, id);
    this.owner = owner;
    this.#head = head;
    this.startedMs = owner.connection.nowMs;
  }

  abstract get message(): Uint8Array | undefined;

  abstract get answerBytes(): number;

  get path(): string {
    return this.#head.path;
  }

  get metadata(): Metadata {
    return this.#head.metadata;
  }

  get peer(): PeerInfo {
    return this.connection.transport.peer;
  }

  get deadlineMs(): number | undefined {
    return this.expiresMs === 0 ? undefined : this.expiresMs;
  }

  get cancelled(): boolean {
    return this.#isCancelled;
  }

  onCancel(run: () => void): void {
    this.#cancelListener = run;
  }

  /** Sends the final status after any queued messages. */
  protected finish(status: GrpcStatus): void {
    this.isAnswered = true;
    this.dropAssembly();
    this.owner.observer.onCallHandled(this.#head.path, status.code, this);
    if (this.queue === undefined) this.#trailers(status);
    else {
      this.#finalStatus = status;
      this.guardSending();
    }
    this.connection.scheduleFlush();
  }

  /** Sets a deadline for the peer to read the queued data. */
  protected guardSending(): void {
    const { clock, limits, guard } = this.connection;
    this.guardMs = Math.ceil(clock.nowMs() + limits.sendStallMs + (this.queuedBytes * 1000) / limits.sendRateMin);
    guard.wakeAt(this.guardMs);
  }

  #trailers(status: GrpcStatus): void {
    const { writer } = this.owner;
    if (this.hasHead) writer.trailers(this.id, status);
    else writer.trailersOnly(this.id, status, 200);
    this.connection.hasSent(true);
    this.connection.finishLocal(this);
  }

  override onSent(): void {
    if (this.queue !== undefined || this.#finalStatus === undefined) return;
    const status = this.#finalStatus;
    this.#finalStatus = undefined;
    this.#trailers(status);
  }

  override onHeaders(_block: HeaderBlock, _endStream: boolean): void {
    // gRPC defines no request trailers; their END_STREAM flag is reported through onRemoteEnd.
  }

  override onReset(_code: number): void {
    this.dropAssembly();
    if (!this.isAnswered) this.owner.observer.onCallHandled(this.#head.path, GrpcCode.cancelled, this);
    this.cancel();
  }

  override onDeadline(): void {
    if (this.isAnswered) return;
    // Discard the queued data: the peer has no use for it after the deadline.
    this.queue = undefined;
    this.queuedBytes = 0;
    this.finish({ code: GrpcCode.deadlineExceeded, message: deadlineExceededText });
    this.cancel();
  }

  /** Marks the call as cancelled and notifies the handler once. */
  protected cancel(): void {
    if (this.#isCancelled) return;
    this.#isCancelled = true;
    this.isAnswered = true;
    const listener = this.#cancelListener;
    this.#cancelListener = undefined;
    listener?.();
  }

  protected override onBadMessage(code: number, message: string): void {
    if (this.isAnswered) return;
    this.finish({ code, message });
    this.cancel();
  }

  protected override get intake(): MessageIntake {
    return this.owner;
  }

  protected override get peerEncoding(): string {
    return this.#head.encoding;
  }

  /** Resets the stream with CANCEL, without a response. */
  protected abort(): void {
    this.connection.reset(this, ErrorCode.cancel);
  }
}

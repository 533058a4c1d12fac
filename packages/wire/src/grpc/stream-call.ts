/**
 * A streaming server call. Outgoing messages are buffered in the stream's queue, and `send` signals backpressure.
 * Incoming messages are buffered in a `MessageGate` until the handler reads them.
 */
import { ErrorCode, MessageGate, SendDeadline, UnreadLimit } from "../http2/index.ts";
import { assert } from "../lib/index.ts";
import type { StreamCall } from "./calls.ts";
import { type EncodeMessage, sendEncoded } from "./encoded-message.ts";
import type { Metadata } from "./metadata.ts";
import { prefixOf, sendBytes, sendMessage } from "./send-message.ts";
import { GrpcServerCall } from "./server-call.ts";
import { GrpcCode, type GrpcStatus } from "./status.ts";

/**
 * Average message size in bytes at or above which batching has no benefit, so `limitUnread` applies no backpressure.
 */
const joinedSizeBytes = 16 * 1024;
const okStatus: GrpcStatus = { code: GrpcCode.ok, message: "" };

/** A bidirectional streaming call on the server side. */
export class GrpcStreamCall extends GrpcServerCall implements StreamCall {
  readonly #gate = new MessageGate(this);
  #writableListener: (() => void) | undefined;
  #needsDrain = false;
  /** The number of bytes still to be sent of the message that `beginMessage` started. */
  #missingBytes = 0;
  #sendDeadline: SendDeadline | undefined = undefined;
  #unread: UnreadLimit | undefined = undefined;

  get message(): undefined {
    return undefined;
  }

  get answerBytes(): number {
    return 0;
  }

  onMessage(run: (message: Uint8Array) => void): void {
    this.#gate.onMessage(run);
  }

  onHalfClose(run: () => void): void {
    this.#gate.onEnd(run);
  }

  onWritable(run: () => void): void {
    this.#writableListener = run;
  }

  sendHeaders(metadata?: Metadata): void {
    if (this.isAnswered || this.hasHead) return;
    this.hasHead = true;
    this.owner.writer.head(this.id, metadata);
    this.connection.hasSent(true);
    this.connection.scheduleFlush();
  }

  send(message: Uint8Array): boolean {
    if (this.isAnswered || this.#isOverfull()) return false;
    this.sendHeaders();
    this.owner.observer.onMessageSent(this.path);
    return this.#noteRoom(sendMessage(this, message));
  }

  sendWith(sizeBytes: number, encode: EncodeMessage): boolean {
    if (this.isAnswered || this.#isOverfull()) return false;
    this.sendHeaders();
    this.owner.observer.onMessageSent(this.path);
    sendEncoded(this, sizeBytes, encode);
    return this.#noteRoom(this.#hasRoomAfter(sizeBytes));
  }

  sendFramed(frames: Uint8Array, count: number): boolean {
    if (this.isAnswered || this.#isOverfull()) return false;
    this.sendHeaders();
    for (let sent = 0; sent < count; sent++) this.owner.observer.onMessageSent(this.path);
    sendBytes(this, frames, { areLent: false });
    return this.#noteRoom(this.#hasRoomAfter(frames.length / count));
  }

  beginMessage(sizeBytes: number): void {
    if (this.isAnswered) return;
    assert(this.#missingBytes === 0, "a message begins inside another");
    this.sendHeaders();
    this.owner.observer.onMessageSent(this.path);
    this.#missingBytes = sizeBytes;
    sendBytes(this, prefixOf(sizeBytes), { areLent: false });
  }

  sendPiece(bytes: Uint8Array): boolean {
    if (this.isAnswered) return false;
    assert(bytes.length <= this.#missingBytes, "a message is longer than announced");
    this.#missingBytes -= bytes.length;
    // `areLent` makes `sendBytes` copy the part that it queues, so that a view does not keep a large buffer alive for a
    // stalled reader.
    sendBytes(this, bytes, { areLent: true });
    return this.#noteRoom(this.queue === undefined);
  }

  /** Returns whether the handler may send more, after it has sent messages of this average size. */
  #hasRoomAfter(messageBytes: number): boolean {
    if (messageBytes < joinedSizeBytes && this.#unread?.holds() === true) return false;
    return this.queue === undefined || this.queuedBytes <= this.connection.limits.sendHighWaterSize;
  }

  #noteRoom(hasRoom: boolean): boolean {
    this.#needsDrain ||= !hasRoom;
    this.#sendDeadline?.onQueueChange();
    return hasRoom;
  }

  limitUnread(): void {
    if (!this.isAnswered) this.#unread ??= new UnreadLimit(this, () => this.#giveRoom());
  }

  override onCredit(): void {
    this.#unread?.onCredit();
  }

  limitStalls(): void {
    if (this.isAnswered) return;
    this.#sendDeadline ??= new SendDeadline(this);
    this.#sendDeadline.onQueueChange();
  }

  #isOverfull(): boolean {
    if (this.queuedBytes <= this.connection.limits.sendQueueSizeMax) return false;
    this.end({ code: GrpcCode.resourceExhausted, message: "grpc: too many messages wait for the peer" });
    this.cancel();
    return true;
  }

  end(status: GrpcStatus = okStatus): void {
    if (this.isAnswered) return;
    if (status.code === GrpcCode.ok) this.sendHeaders();
    this.finish(status);
  }

  pauseReading(): void {
    this.#gate.pause();
  }

  resumeReading(): void {
    this.#gate.resume();
  }

  protected override finish(status: GrpcStatus): void {
    this.#gate.shut();
    this.#unread?.stop();
    if (this.#missingBytes === 0) return super.finish(status);
    this.isAnswered = true;
    this.owner.observer.onCallHandled(this.path, status.code, this);
    this.connection.reset(this, ErrorCode.internalError);
  }

  override onSent(): void {
    super.onSent();
    if (this.isAnswered) return;
    this.#sendDeadline?.onQueueChange();
    this.#giveRoom();
  }

  #giveRoom(): void {
    if (!this.#needsDrain || this.#unread?.isHolding) return;
    if (this.queuedBytes * 2 > this.connection.limits.sendHighWaterSize) return;
    this.#needsDrain = false;
    this.#writableListener?.();
  }

  override onData(bytes: Uint8Array, start: number, end: number): void {
    this.#gate.beforeData(end - start);
    super.onData(bytes, start, end);
  }

  protected override onWholeMessage(message: Uint8Array): void {
    this.owner.observer.onMessageReceived(this.path, this, message);
    if (this.#gate.push(message)) return;
    this.onBadMessage(GrpcCode.resourceExhausted, "grpc: too many messages wait for the handler");
  }

  protected override get wantsMessages(): boolean {
    return !this.isAnswered;
  }

  override onRemoteEnd(): void {
    if (this.isAnswered) return;
    if (this.isMidMessage) this.onBadMessage(GrpcCode.internal, "unexpected EOF");
    else this.#gate.end();
  }

  override onReset(code: number): void {
    this.#gate.shut();
    this.#unread?.stop();
    super.onReset(code);
  }
}

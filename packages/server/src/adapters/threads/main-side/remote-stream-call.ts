/**
 * The main thread's proxy for a streaming call that an I/O thread serves. Handlers use it in place of the real call.
 */
import { type EncodeMessage, GrpcCode, type GrpcStatus, type Metadata, type StreamCall } from "@etcd-ts/wire";
import { kept } from "../channel/payloads.ts";
import type { ToMain } from "../protocol.ts";
import { RemoteCall, sentStatusOf } from "./remote-request.ts";

/** Size of the flag and the big-endian length that precede a gRPC message. */
const grpcPrefixBytes = 5;

const okStatus: GrpcStatus = { code: GrpcCode.ok, message: "" };

/**
 * The main thread's proxy for a streaming call whose connection is on an I/O thread. The call's messages and its
 * half-close reach the handler in order.
 */
export class RemoteStreamCall extends RemoteCall implements StreamCall {
  readonly message = undefined;
  /**
   * Messages that were already in the channel when the handler paused reading. The I/O thread buffers any later
   * messages.
   */
  readonly #queued: Uint8Array[] = [];
  #onMessage: ((message: Uint8Array) => void) | undefined;
  #onHalfClose: (() => void) | undefined;
  #isPaused = false;
  #isThreadPaused = false;
  #isDelivering = false;
  #hasHalfClose = false;

  onStreamRecord(record: ToMain<"stream">): void {
    switch (record.kind) {
      case "message": {
        const message = kept(record.payload);
        this.owner.observer.onMessageReceived(this.path, this, message);
        this.#queued.push(message);
        return this.#deliver();
      }
      case "halfClose":
        this.#hasHalfClose = true;
        return this.#deliver();
    }
  }

  onMessage(run: (message: Uint8Array) => void): void {
    this.#onMessage = run;
    this.#deliver();
  }

  onHalfClose(run: () => void): void {
    this.#onHalfClose = run;
    this.#deliver();
  }

  pauseReading(): void {
    this.#isPaused = true;
  }

  resumeReading(): void {
    this.#isPaused = false;
    this.#deliver();
  }

  sendHeaders(metadata?: Metadata): void {
    this.post({ scope: "stream", kind: "sendHeaders", id: this.id, entries: metadata && [...metadata.entries()] });
  }

  send(message: Uint8Array): boolean {
    this.post({ scope: "stream", kind: "send", id: this.id, payload: message });
    return this.#countSent(1, message.length);
  }

  sendWith(sizeBytes: number, encode: EncodeMessage): boolean {
    if (this.isOver) return false;

    // Post a framed message, because `limitUnread` does not apply to `send`.
    const framed = {
      sizeBytes: grpcPrefixBytes + sizeBytes,
      encode(buffer: Uint8Array, offset: number) {
        buffer[offset] = 0;
        for (let i = 1; i < grpcPrefixBytes; i++) buffer[offset + i] = sizeBytes >>> (32 - 8 * i);
        encode(buffer, offset + grpcPrefixBytes);
      },
    };
    this.postEncoded(framed, (payload) => ({ scope: "stream", kind: "sendFramed", id: this.id, payload, count: 1 }));
    return this.#countSent(1, sizeBytes);
  }

  sendFramed(frames: Uint8Array, count: number): boolean {
    this.post({ scope: "stream", kind: "sendFramed", id: this.id, payload: frames, count });
    return this.#countSent(count, frames.length);
  }

  beginMessage(sizeBytes: number): void {
    if (this.isOver) return;

    this.post({ scope: "stream", kind: "beginMessage", id: this.id, sizeBytes });
    this.owner.observer.onMessageSent(this.path);
  }

  sendPiece(bytes: Uint8Array): boolean {
    this.postLent({ scope: "stream", kind: "sendPiece", id: this.id, payload: bytes });
    return this.#countSent(0, bytes.length);
  }

  limitUnread(): void {
    this.post({ scope: "stream", kind: "limitUnread", id: this.id });
  }

  limitStalls(): void {
    this.post({ scope: "stream", kind: "limitStalls", id: this.id });
  }

  end(status: GrpcStatus = okStatus): void {
    if (this.isOver) return;

    this.post({ scope: "stream", kind: "end", id: this.id, status: sentStatusOf(status) });
    this.close(status.code);
  }

  /** Counts messages that were sent, and returns whether the handler may send more. */
  #countSent(messageCount: number, sizeBytes: number): boolean {
    if (this.isOver) return false;

    for (let i = 0; i < messageCount; i++) this.owner.observer.onMessageSent(this.path);
    return this.spend(sizeBytes);
  }

  get #canDeliver(): boolean {
    return !this.isOver && !this.#isPaused && this.#onMessage !== undefined;
  }

  #deliver(): void {
    // Guard against reentry: a handler may resume reading from inside its message callback.
    if (this.#isDelivering) return;

    this.#isDelivering = true;
    while (this.#queued.length > 0 && this.#canDeliver) this.#onMessage?.(this.#queued.shift()!);
    this.#isDelivering = false;

    // Ask the I/O thread to pause only once a message is queued here, so that a short pause sends no records.
    const hasQueued = this.#queued.length > 0;
    if (this.#isThreadPaused !== hasQueued) {
      this.#isThreadPaused = hasQueued;
      this.post({ scope: "stream", kind: hasQueued ? "pauseReading" : "resumeReading", id: this.id });
    }

    if (!this.#canDeliver || !this.#hasHalfClose || this.#onHalfClose === undefined) return;
    this.#hasHalfClose = false;
    this.#onHalfClose();
  }
}

/**
 * Buffers the incoming messages of a streaming call, and the half-close after them, while the reader is paused or not
 * yet attached. The buffer is bounded by count, and in size by the stream's receive window, which is not replenished
 * while messages are buffered.
 */
import type { Http2Stream } from "./stream.ts";

/** Maximum number of buffered messages. Needed because empty messages use almost no flow-control window. */
const heldCountMax = 16_384;

/** Delivers a stream's messages to their reader in order, and buffers them while the reader is paused. */
export class MessageGate {
  readonly #stream: Http2Stream;
  #messageListener: ((message: Uint8Array) => void) | undefined;
  #endListener: (() => void) | undefined;
  #held: Uint8Array[] = [];
  #isPaused = false;
  #isDelivering = false;
  #hasEnd = false;
  #isShut = false;

  constructor(stream: Http2Stream) {
    this.#stream = stream;
  }

  /** Sets the message listener and delivers buffered messages. */
  onMessage(run: (message: Uint8Array) => void): void {
    this.#messageListener = run;
    this.#deliver();
  }

  /** Sets the listener that is called once after the last message. */
  onEnd(run: () => void): void {
    this.#endListener = run;
    this.#deliver();
  }

  /**
   * Withholds flow-control credit for `sizeBytes` of incoming payload if that payload will be buffered instead of
   * delivered.
   */
  beforeData(sizeBytes: number): void {
    if (this.#waits() && !this.#isShut) this.#stream.connection.inbound.hold(this.#stream, sizeBytes);
  }

  /** Delivers or buffers a message; returns false if the buffer is full. */
  push(message: Uint8Array): boolean {
    if (this.#isShut) return true;
    if (this.#waits() || this.#isDelivering) return this.#hold(message);
    this.#isDelivering = true;
    this.#messageListener!(message);
    this.#isDelivering = false;
    return true;
  }

  #hold(message: Uint8Array): boolean {
    if (this.#held.length >= heldCountMax) return false;
    // Copy, because a small view would retain the whole chunk it points into.
    this.#held.push(message.slice());
    return true;
  }

  /** Marks the end of the stream, after the messages pushed so far. */
  end(): void {
    this.#hasEnd = true;
    this.#deliver();
  }

  /** Buffers all messages until `resume`. */
  pause(): void {
    this.#isPaused = true;
  }

  /** Delivers the buffered messages and resumes delivery. */
  resume(): void {
    this.#isPaused = false;
    this.#deliver();
  }

  /** Discards the buffered messages and stops delivery permanently. */
  shut(): void {
    this.#isShut = true;
    this.#held = [];
    this.#stream.connection.inbound.release(this.#stream, this.#stream.heldBytes);
  }

  #waits(): boolean {
    return this.#isPaused || this.#held.length > 0 || this.#messageListener === undefined;
  }

  #deliver(): void {
    if (this.#isDelivering) return;
    this.#isDelivering = true;
    while (this.#held.length > 0 && !this.#isPaused && this.#messageListener !== undefined) {
      this.#messageListener(this.#held.shift()!);
    }
    this.#isDelivering = false;
    if (this.#waits() || this.#isShut) return;
    this.#stream.connection.inbound.release(this.#stream, this.#stream.heldBytes);
    const listener = this.#endListener;
    if (!this.#hasEnd || listener === undefined) return;
    this.#isShut = true;
    listener();
  }
}

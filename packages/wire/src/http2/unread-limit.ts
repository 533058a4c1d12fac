/**
 * Applies early backpressure to a stream with a slow reader. A peer returns flow-control credit as its application
 * reads, so the used part of the window is data that is in flight or unread. While more than half the window is used,
 * sending more data would not get it to the application any sooner. Messages that stay with the producer instead can
 * still be batched.
 */
import type { Http2Stream } from "./stream.ts";

/** Maximum duration of the backpressure. It is limited because a peer is free to delay its WINDOW_UPDATE frames. */
const holdMaxMs = 100;

/** Limits the data that one stream has sent and the peer has not read. */
export class UnreadLimit {
  readonly #stream: Http2Stream;
  readonly #onEnd: () => void;
  #timer: { cancel(): void } | undefined;

  /** Calls `onEnd` when backpressure ends, that is, when the producer may send again after `holds` returned true. */
  constructor(stream: Http2Stream, onEnd: () => void) {
    this.#stream = stream;
    this.#onEnd = onEnd;
  }

  /** Whether backpressure is currently applied, because the peer has too much unread data. */
  get isHolding(): boolean {
    return this.#timer !== undefined;
  }

  /**
   * Returns whether the producer should wait because the peer has too much unread data. If so, starts the timer that
   * limits the wait to `holdMaxMs`.
   */
  holds(): boolean {
    if (!this.#isReached()) return false;
    this.#timer ??= this.#stream.connection.clock.setTimer(holdMaxMs, () => this.#end());
    return true;
  }

  /**
   * Ends the backpressure if the peer has returned enough flow-control credit. Call it after the stream's send window
   * changes.
   */
  onCredit(): void {
    if (this.isHolding && !this.#isReached()) this.#end();
  }

  /** Cancels the timer that limits the backpressure, without calling `onEnd`. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #isReached(): boolean {
    const { connection, sendWindow } = this.#stream;
    const { initialWindowSize } = connection.peerSettings;
    return (initialWindowSize - sendWindow) * 2 > initialWindowSize;
  }

  #end(): void {
    this.stop();
    this.#onEnd();
  }
}

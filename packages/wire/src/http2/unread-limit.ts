/**
 * Holds a stream back whose reader is slow. A peer gives a stream's window back as somebody reads, so what is missing of it is on its way
 * or lies unread. While that is more than half of a window, more of it brings nothing sooner, and what waits here can still be joined.
 */
import type { Http2Stream } from "./stream.ts";

/** When a peer gives windows back is its own affair: after this time the stream goes on. */
const holdMaxMs = 100;

/** The limit of what one stream has sent and the peer has not read. */
export class UnreadLimit {
  readonly #stream: Http2Stream;
  readonly #onEnd: () => void;
  #timer: { cancel(): void } | undefined;

  /** `onEnd` is called each time after `holds` answered true, once the stream may go on. */
  constructor(stream: Http2Stream, onEnd: () => void) {
    this.#stream = stream;
    this.#onEnd = onEnd;
  }

  /** Whether the stream waits for its reader. */
  get isHolding(): boolean {
    return this.#timer !== undefined;
  }

  /** Returns whether to wait with what comes next. */
  holds(): boolean {
    if (!this.#isReached()) return false;
    this.#timer ??= this.#stream.connection.clock.setTimer(holdMaxMs, () => this.#end());
    return true;
  }

  /** To be called after the peer made the stream's window larger. */
  onCredit(): void {
    if (this.isHolding && !this.#isReached()) this.#end();
  }

  /** Forgets the wait: the stream is over. */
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

/**
 * The deadline for a peer to read a response that is sent incrementally. The time budget starts at `sendStallMs` and
 * runs down while bytes are queued. Each byte sent adds the time that one byte takes at `sendRateMin`, up to the
 * initial budget. The stream is therefore reset if the peer reads too slowly for a long time, or reads nothing for
 * `sendStallMs`. Time spent waiting for the producer does not count.
 */
import type { Http2Stream } from "./stream.ts";

/** Tracks the send deadline of one stream and stores it in the stream's `guardMs`. */
export class SendDeadline {
  readonly #stream: Http2Stream;
  #leftMs: number;
  #sinceMs = 0;
  #queuedBytes = 0;

  constructor(stream: Http2Stream) {
    this.#stream = stream;
    this.#leftMs = stream.connection.limits.sendStallMs;
  }

  /**
   * Updates the deadline. Call it after bytes were queued or sent from the queue. `blockedBytes` is the number of bytes
   * that bypassed the queue and wait in a blocked transport.
   */
  onQueueChange(blockedBytes = 0): void {
    const { clock, limits, guard } = this.#stream.connection;
    const nowMs = clock.nowMs();
    const queuedBytes = blockedBytes + (this.#stream.queue === undefined ? 0 : this.#stream.queuedBytes);
    if (this.#queuedBytes > 0) {
      const earnedMs = (Math.max(0, this.#queuedBytes - queuedBytes) * 1000) / limits.sendRateMin;
      this.#leftMs = Math.min(limits.sendStallMs, this.#leftMs - (nowMs - this.#sinceMs) + earnedMs);
    }
    this.#sinceMs = nowMs;
    this.#queuedBytes = queuedBytes;
    this.#stream.guardMs = queuedBytes === 0 ? 0 : Math.ceil(nowMs + Math.max(0, this.#leftMs));
    if (queuedBytes > 0) guard.wakeAt(this.#stream.guardMs);
  }
}

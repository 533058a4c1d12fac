/**
 * Delays the ack of a PING that arrives after we sent data. To estimate the bandwidth-delay product (BDP), grpc-go
 * sends such a PING, with a WINDOW_UPDATE, whenever it receives data and has no PING outstanding. An immediate ack
 * would add a read and a write at both ends to every small call. While a stream is open, the ack is sent with the next
 * output, even on a quiet connection: the client sizes the windows of long-lived streams from the round trip times of
 * all its PINGs, so delayed acks would slow down a later burst of watch events.
 */

/**
 * The usual delays of a PING ack: it may be sent with other output after `ripeMs`, and is sent alone after `delayMs`.
 */
const usualDelays = { ripeMs: 100, delayMs: 200 };
/** The delays while a stream is open. */
const shortDelays = { ripeMs: 0, delayMs: 20 };
/**
 * Number of bytes sent since the PING after which its ack goes out with the next output, even if `ripeMs` has not
 * passed.
 */
const muchBytes = 16_384;

/** Holds at most one pending PING ack, and counts the bytes sent since the PING. */
export class HeldPong {
  #payload: Uint8Array | undefined;
  #sinceMs = 0;
  #sentBytes = 0;
  #delays = usualDelays;

  /**
   * Delays the ack of a PING received at `nowMs` with `streamCount` streams open. Call `take` first, to send any ack
   * that is still delayed.
   */
  hold(payload: Uint8Array, { nowMs, streamCount }: { readonly nowMs: number; readonly streamCount: number }): void {
    this.#delays = streamCount > 0 ? shortDelays : usualDelays;
    this.#payload = payload;
    this.#sinceMs = nowMs;
    this.#sentBytes = 0;
  }

  /**
   * Returns the payload of the delayed PING ack, and forgets it, if the ack should be sent along with a write of
   * `sizeBytes`. Otherwise returns undefined.
   */
  takeFor(sizeBytes: number, nowMs: number): Uint8Array | undefined {
    this.#sentBytes += sizeBytes;
    if (this.#payload === undefined) return undefined;
    return this.#sentBytes >= muchBytes || nowMs - this.#sinceMs >= this.#delays.ripeMs ? this.take() : undefined;
  }

  /**
   * Returns the time until the delayed PING ack must be sent without other output; 0 if it is due or no ack is pending.
   */
  leftMs(nowMs: number): number {
    return this.#payload === undefined ? 0 : Math.max(0, this.#sinceMs + this.#delays.delayMs - nowMs);
  }

  /** Removes and returns the payload of the delayed PING ack, if there is one, even if the ack is not due yet. */
  take(): Uint8Array | undefined {
    const payload = this.#payload;
    this.#payload = undefined;
    return payload;
  }
}

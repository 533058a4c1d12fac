/**
 * Delays the ack of a PING that followed our own data. grpc-go sends such a PING, with a WINDOW_UPDATE, whenever it
 * receives data and has none outstanding, to estimate the bandwidth-delay product (BDP). An immediate ack would add a
 * read and a write at both ends to every small call. While a stream is open the ack is sent with the next output,
 * because the client sizes the windows of long-lived streams from that estimate.
 */

/** Delays with no stream open: the ack may join other output after `ripeMs`, and is sent alone after `delayMs`. */
const betweenCalls = { ripeMs: 100, delayMs: 200 };
const besideStreams = { ripeMs: 0, delayMs: 20 };
/** Number of bytes sent since the PING at which its ack is sent with the output, regardless of `ripeMs`. */
const muchBytes = 16_384;

/** Holds at most one pending PING ack, and counts the bytes sent since the PING. */
export class HeldPong {
  #payload: Uint8Array | undefined;
  #sinceMs = 0;
  #sentBytes = 0;
  #ages = betweenCalls;

  /** Holds the ack of a PING received at `nowMs` with `streamCount` streams open. Call `take` first for any previous ack. */
  hold(payload: Uint8Array, { nowMs, streamCount }: { readonly nowMs: number; readonly streamCount: number }): void {
    this.#payload = payload;
    this.#ages = streamCount > 0 ? besideStreams : betweenCalls;
    this.#sinceMs = nowMs;
    this.#sentBytes = 0;
  }

  /** Removes and returns the pending ack's payload if it should be sent with a write of `sizeBytes`. */
  takeFor(sizeBytes: number, nowMs: number): Uint8Array | undefined {
    if (this.#payload === undefined) return undefined;
    this.#sentBytes += sizeBytes;
    return this.#sentBytes >= muchBytes || nowMs - this.#sinceMs >= this.#ages.ripeMs ? this.take() : undefined;
  }

  /** Returns the time until the ack must be sent alone; 0 if it is due or none is pending. */
  leftMs(nowMs: number): number {
    return this.#payload === undefined ? 0 : Math.max(0, this.#sinceMs + this.#ages.delayMs - nowMs);
  }

  /** Removes and returns the pending ack's payload, if any, regardless of its age. */
  take(): Uint8Array | undefined {
    const payload = this.#payload;
    this.#payload = undefined;
    return payload;
  }
}

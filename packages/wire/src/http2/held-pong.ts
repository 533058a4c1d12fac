/**
 * The answer to a ping that followed our own data, held back for a while. Go's gRPC library sends such a ping, with a window update, whenever data
 * reach it and none is unanswered, to learn how much a connection carries. Answered at once, each small call would bring both ends another one to
 * read and to write. Where a stream is open the answer leaves with the next output: the client gives long streams the windows that it has measured.
 */

/** An answer may leave with whatever is sent from the first age on, and leaves by itself at the second. */
const betweenCalls = { ripeMs: 100, delayMs: 200 };
/** Nobody takes a connection for dead while the answer to Go's measuring ping is missing, so that one may wait longer. */
const betweenGoCalls = { ripeMs: 1000, delayMs: 2000 };
const goPayload = [2, 4, 16, 16, 9, 14, 7, 7];
const besideStreams = { ripeMs: 0, delayMs: 20 };
/** It leaves with this much output, however young it is. */
const muchBytes = 16_384;

/** At most one answer, and what was sent since. */
export class HeldPong {
  #payload: Uint8Array | undefined;
  #sinceMs = 0;
  #sentBytes = 0;
  #ages = betweenCalls;

  /** Holds the answer to a ping that came at `nowMs`, when so many streams were open; the one before has to be taken first. */
  hold(payload: Uint8Array, { nowMs, streamCount }: { readonly nowMs: number; readonly streamCount: number }): void {
    this.#payload = payload;
    if (streamCount > 0) this.#ages = besideStreams;
    else this.#ages = goPayload.every((byte, at) => payload[at] === byte) ? betweenGoCalls : betweenCalls;
    this.#sinceMs = nowMs;
    this.#sentBytes = 0;
  }

  /** Returns the payload of the answer if there is one and it should leave with an output of so many bytes. */
  takeFor(sizeBytes: number, nowMs: number): Uint8Array | undefined {
    if (this.#payload === undefined) return undefined;
    this.#sentBytes += sizeBytes;
    return this.#sentBytes >= muchBytes || nowMs - this.#sinceMs >= this.#ages.ripeMs ? this.take() : undefined;
  }

  /** Returns how long until the answer has to leave by itself; 0 when it is time or there is none. */
  leftMs(nowMs: number): number {
    return this.#payload === undefined ? 0 : Math.max(0, this.#sinceMs + this.#ages.delayMs - nowMs);
  }

  /** Returns the payload of the answer if there is one, whatever its age. */
  take(): Uint8Array | undefined {
    const payload = this.#payload;
    this.#payload = undefined;
    return payload;
  }
}

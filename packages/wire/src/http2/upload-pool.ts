/**
 * Limits the total size of the large requests that all connections of a server are receiving at one time. A request
 * must reserve its size before the rest of it is received, and reservations are granted in order of arrival. Until
 * then, flow control keeps the data at the sender. A reservation expires, so that a slow or stalled sender delays
 * others only briefly.
 */
import type { WireClock } from "./byte-stream.ts";

const reservationMs = 500;
/** The interval at which expired reservations and `hasRoom` are checked while requests are waiting. */
const pollMs = 5;

/** Options of an `UploadPool`: its clock, its size in bytes, and a backpressure check for the request handlers. */
export interface UploadPoolOptions {
  readonly clock: Pick<WireClock, "nowMs" | "setTimer">;
  readonly bytesMax: number;
  /** Returns false while the handlers cannot take more large requests. */
  hasRoom(): boolean;
}

/** One request's reservation of memory in an `UploadPool`. */
export interface UploadReservation {
  /** Whether the request may be received. Stays true after the reservation has expired. */
  readonly isGranted: boolean;
  /** Frees the reserved bytes, or cancels the reservation if it is still waiting. Idempotent. */
  release(): void;
}

interface Claim extends UploadReservation {
  readonly sizeBytes: number;
  isGranted: boolean;
  expiresMs: number;
  onGranted(): void;
}

/** A memory budget for incomplete large requests, shared by all connections of a server. */
export class UploadPool {
  readonly #options: UploadPoolOptions;
  /** The reservations that are not granted yet, in order of arrival. `#granted` is also in order of arrival. */
  readonly #waiting = new Set<Claim>();
  readonly #granted = new Set<Claim>();
  #grantedBytes = 0;
  #isPolling = false;

  constructor(options: UploadPoolOptions) {
    this.#options = options;
  }

  /** Reserves `sizeBytes`. If the reservation is not granted immediately, a timer calls `onGranted` once it is. */
  reserve(sizeBytes: number, onGranted: () => void): UploadReservation {
    const claim: Claim = { sizeBytes, isGranted: false, expiresMs: 0, onGranted, release: () => this.#release(claim) };
    if (this.#waiting.size > 0 || !this.#grant(claim)) {
      this.#waiting.add(claim);
      this.#pollLater();
    }
    return claim;
  }

  #grant(claim: Claim): boolean {
    const { clock, bytesMax, hasRoom } = this.#options;
    const nowMs = clock.nowMs();
    for (const granted of this.#granted) {
      if (granted.expiresMs > nowMs) break;
      this.#release(granted);
    }
    if ((this.#granted.size > 0 && this.#grantedBytes + claim.sizeBytes > bytesMax) || !hasRoom()) return false;
    claim.isGranted = true;
    claim.expiresMs = nowMs + reservationMs;
    this.#granted.add(claim);
    this.#grantedBytes += claim.sizeBytes;
    return true;
  }

  #release(claim: Claim): void {
    this.#waiting.delete(claim);
    if (this.#granted.delete(claim)) this.#grantedBytes -= claim.sizeBytes;
  }

  #pollLater(): void {
    if (this.#isPolling) return;
    this.#isPolling = true;
    this.#options.clock.setTimer(pollMs, () => {
      this.#isPolling = false;
      for (const claim of this.#waiting) {
        if (!this.#grant(claim)) return this.#pollLater();
        this.#waiting.delete(claim);
        claim.onGranted();
      }
    });
  }
}

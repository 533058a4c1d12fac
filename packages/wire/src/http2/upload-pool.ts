/**
 * Bounds the large requests that all connections of a server receive at one time. A request reserves its size before the rest of it
 * is received, in order of arrival; until then, flow control keeps it at the sender. A reservation expires, so that a slow or
 * stalled sender delays others only briefly.
 */
import type { WireClock } from "./byte-stream.ts";

const reservationMs = 500;
/** While requests wait, expiry and `hasRoom` are checked at this interval. */
const pollMs = 5;

/** The size of a pool, and the state of the handlers behind it. */
export interface UploadPoolOptions {
  readonly clock: Pick<WireClock, "nowMs" | "setTimer">;
  readonly bytesMax: number;
  /** Returns false while the handlers cannot take more large requests. */
  hasRoom(): boolean;
}

/** The claim of one request on the pool. */
export interface UploadReservation {
  /** Whether the request may be received. Stays true after the reservation has expired. */
  readonly isGranted: boolean;
  /** Frees the reservation, or leaves the queue. Idempotent. */
  release(): void;
}

interface Claim extends UploadReservation {
  readonly sizeBytes: number;
  isGranted: boolean;
  expiresMs: number;
  onGranted(): void;
}

/** The memory for incomplete large requests, shared by connections. */
export class UploadPool {
  readonly #options: UploadPoolOptions;
  /** This set and the next one are in order of arrival. */
  readonly #waiting = new Set<Claim>();
  readonly #granted = new Set<Claim>();
  #grantedBytes = 0;
  #isPolling = false;

  constructor(options: UploadPoolOptions) {
    this.#options = options;
  }

  /** Reserves `sizeBytes`. If that is not granted at once, `onGranted` is called when it is, from a timer. */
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

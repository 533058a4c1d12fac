/**
 * The connection-level receive window. Credit is returned in large increments to save frames. If a whole window is
 * consumed within a short interval, the window is the bottleneck and is doubled.
 */
import { initialWindowSizeBytes } from "./frames.ts";

const growthIntervalMs = 100;

/** The receive window of a connection, which grows with the traffic. */
export class ReceiveWindow {
  #size = initialWindowSizeBytes;
  readonly #sizeMax: number;
  #used = 0;
  #passedSinceMs = 0;
  #passed = 0;

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  /** Current size of the window, in bytes. */
  get sizeBytes(): number {
    return this.#size;
  }

  /** Counts received bytes; returns false if the peer exceeded the window. */
  take(sizeBytes: number): boolean {
    this.#used += sizeBytes;
    return this.#used <= this.#size;
  }

  /** Sets the initial window size; returns the increment for the WINDOW_UPDATE. */
  open(sizeBytes: number): number {
    const increment = Math.max(0, sizeBytes - this.#size);
    this.#size += increment;
    return increment;
  }

  /**
   * Returns the WINDOW_UPDATE increment to send: the bytes received and not yet credited, minus `heldBytes`, plus any
   * growth of the window. Returns 0 while less than half the window is due.
   */
  credit(nowMs: number, heldBytes: number): number {
    const due = this.#used - heldBytes;
    if (due * 2 < this.#size) return 0;
    this.#used = heldBytes;
    return due + this.#growth(nowMs, due);
  }

  #growth(nowMs: number, passed: number): number {
    this.#passed += passed;
    if (this.#passed < this.#size) return 0;
    const isBusy = nowMs - this.#passedSinceMs < growthIntervalMs;
    this.#passed = 0;
    this.#passedSinceMs = nowMs;
    if (!isBusy) return 0;
    const increment = Math.min(this.#size, this.#sizeMax - this.#size);
    this.#size += increment;
    return increment;
  }
}

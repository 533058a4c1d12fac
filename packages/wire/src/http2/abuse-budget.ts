/**
 * A token bucket against frame floods. Frames that do no useful work cost tokens; time and useful work refill them. The
 * bucket is refilled lazily, only when it runs out.
 */

/** The token bucket for one class of frames on one connection. */
export class AbuseBudget {
  readonly #burst: number;
  readonly #perSecond: number;
  #tokens: number;
  #filledMs = 0;

  constructor(options: { burst: number; perSecond: number; nowMs: number }) {
    this.#burst = options.burst;
    this.#perSecond = options.perSecond;
    this.#tokens = options.burst;
    this.#filledMs = options.nowMs;
  }

  /** Takes tokens; returns false if too few are left, which means the peer exceeded the limit. */
  spend(tokens: number, nowMs: number): boolean {
    if (this.#tokens < tokens) this.#fill(nowMs);
    if (this.#tokens < tokens) return false;
    this.#tokens -= tokens;
    return true;
  }

  /** Adds tokens to the budget as a reward for useful work. The total never exceeds the burst size. */
  earn(tokens: number): void {
    this.#tokens = Math.min(this.#burst, this.#tokens + tokens);
  }

  #fill(nowMs: number): void {
    const gained = ((nowMs - this.#filledMs) * this.#perSecond) / 1000;
    this.#tokens = Math.min(this.#burst, this.#tokens + gained);
    this.#filledMs = nowMs;
  }
}

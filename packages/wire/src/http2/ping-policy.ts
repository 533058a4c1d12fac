/**
 * grpc-go's keepalive enforcement policy: a ping too soon after the previous one is a strike, more than two strikes
 * close the connection, and sending headers or data resets the count.
 */
import type { WireLimits } from "./limits.ts";

const strikeCountMax = 2;
const idlePingIntervalMs = 2 * 3_600_000;

/** Enforces the minimum ping interval for one client. */
export class PingPolicy {
  /** Whether HEADERS or DATA frames were sent since the last ping. */
  hasSent = false;
  /**
   * Whether the policy is disabled, because the client might not be a gRPC client. The rate limit on frames still
   * applies to its pings.
   */
  isLifted = false;
  readonly #limits: WireLimits;
  #strikes = 0;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(limits: WireLimits) {
    this.#limits = limits;
  }

  /**
   * Records a ping. Returns false if the client has sent more than `strikeCountMax` pings too soon after the previous
   * one.
   */
  allows(nowMs: number, streamCount: number): boolean {
    const sinceMs = nowMs - this.#lastMs;
    this.#lastMs = nowMs;
    if (this.hasSent) {
      this.hasSent = false;
      this.#strikes = 0;
      return true;
    }
    if (this.isLifted) return true;
    const isIdle = streamCount === 0 && !this.#limits.allowsPingWithoutStream;
    if (sinceMs < (isIdle ? idlePingIntervalMs : this.#limits.pingIntervalMinMs)) this.#strikes++;
    return this.#strikes <= strikeCountMax;
  }
}

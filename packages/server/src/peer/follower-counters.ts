/**
 * A leader's statistics for one follower: acknowledged appends, appends that could not be sent, and response latency.
 * An append counts as acknowledged when the follower reports that it has its last entry.
 *
 * Bound: at most `timedMax` in-flight appends are tracked; further ones are neither timed nor counted as acknowledged.
 */
import type { Message } from "@etcd-ts/raft";
import type { FollowerStats } from "../ports/index.ts";

const timedMax = 1_024;
/** The placeholder that etcd reports as the minimum latency before the first response. */
const noMinimum = 2 ** 63;

interface Timed {
  readonly lastIndex: number;
  readonly sentMs: number;
}

export class FollowerCounters {
  readonly #id: bigint;
  #timed: Timed[] = [];
  #failCount = 0;
  #successCount = 0;
  #currentMs = 0;
  #averageMs = 0;
  #averageSquare = 0;
  #minimumMs = noMinimum;
  #maximumMs = 0;

  constructor(id: bigint) {
    this.#id = id;
  }

  /** Records that an append was sent. */
  sent({ entries, index }: Message, nowMs: number): void {
    if (entries.length > 0 && this.#timed.length < timedMax)
      this.#timed.push({ lastIndex: index + entries.length, sentMs: nowMs });
  }

  /** Records an append that could not be sent or was lost in transit. */
  failed(): void {
    this.#failCount++;
    this.#timed = [];
  }

  /** Records that the follower has acknowledged all entries up to `index`. */
  answered(index: number, nowMs: number): void {
    let count = 0;
    while (count < this.#timed.length && this.#timed[count]!.lastIndex <= index) {
      this.#observe(nowMs - this.#timed[count]!.sentMs);
      count++;
    }
    if (count > 0) this.#timed.splice(0, count);
  }

  get stats(): FollowerStats {
    const variance = Math.max(0, this.#averageSquare - this.#averageMs ** 2);
    return {
      id: this.#id,
      failCount: this.#failCount,
      successCount: this.#successCount,
      latencyMs: {
        current: this.#currentMs,
        average: this.#averageMs,
        standardDeviation: Math.sqrt(variance),
        minimum: this.#minimumMs,
        maximum: this.#maximumMs,
      },
    };
  }

  #observe(tookMs: number): void {
    const share = 1 / ++this.#successCount;
    this.#currentMs = tookMs;
    this.#averageMs += (tookMs - this.#averageMs) * share;
    this.#averageSquare += (tookMs ** 2 - this.#averageSquare) * share;
    this.#minimumMs = Math.min(this.#minimumMs, tookMs);
    this.#maximumMs = Math.max(this.#maximumMs, tookMs);
  }
}

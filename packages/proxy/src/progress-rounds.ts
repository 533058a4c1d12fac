/**
 * Serves the watch progress requests of many client streams with one upstream request at a time. A client's request is
 * served only by a round that began after it, so the revision is at least that of the member when the client asked.
 */
import type { WatchHub } from "@etcd-ts/client";
import type { WireClock } from "@etcd-ts/wire";

/** How long a round waits for its response. Go etcd drops a request while any watch on the stream is catching up. */
const roundTimeoutMs = 500;
/** The delay before a round that only repeats requests which the previous round could not serve. */
const repeatDelayMs = 20;
/** How long a client's request is repeated before it is dropped. */
const requestTimeoutMs = 10_000;

/** A client's stream that has requested progress. */
export interface ProgressWaiter {
  /**
   * Reports the revision to the client and returns true, unless one of the stream's watches is behind or ahead of it.
   */
  offerProgress(revision: number): boolean;
}

/** The progress requests of the clients that share one upstream `WatchHub`. */
export class ProgressRounds {
  readonly #hub: Pick<WatchHub, "requestProgress">;
  readonly #clock: WireClock;
  /** Map from the streams that wait for the next round to the time of their latest request. */
  #next = new Map<ProgressWaiter, number>();
  /** The streams that the round in flight serves; undefined between rounds. */
  #round: Map<ProgressWaiter, number> | undefined;
  /** The timeout of the round in flight, or the delay before the next one. */
  #timer: { cancel(): void } | undefined;

  constructor(hub: Pick<WatchHub, "requestProgress">, clock: WireClock) {
    this.#hub = hub;
    this.#clock = clock;
  }

  /** Offers revisions to the stream until it accepts one, for at most `requestTimeoutMs`. */
  request(waiter: ProgressWaiter): void {
    this.#next.set(waiter, this.#clock.nowMs());
    if (this.#round === undefined) this.#begin();
  }

  #begin(): void {
    const round = this.#next;
    this.#next = new Map();
    this.#round = round;

    this.#timer?.cancel();
    this.#timer = this.#clock.setTimer(roundTimeoutMs, () => this.#end(round, undefined));
    this.#hub.requestProgress((revision) => this.#end(round, revision));
  }

  #end(round: Map<ProgressWaiter, number>, revision: number | undefined): void {
    if (this.#round !== round) return;
    this.#round = undefined;
    this.#timer?.cancel();

    const hasNewRequests = this.#next.size > 0;
    const nowMs = this.#clock.nowMs();
    for (const [waiter, askedMs] of round) {
      const isServed = revision !== undefined && waiter.offerProgress(revision);
      if (!isServed && !this.#next.has(waiter) && nowMs - askedMs < requestTimeoutMs) this.#next.set(waiter, askedMs);
    }

    if (hasNewRequests) this.#begin();
    else if (this.#next.size > 0) this.#timer = this.#clock.setTimer(repeatDelayMs, () => this.#begin());
  }
}

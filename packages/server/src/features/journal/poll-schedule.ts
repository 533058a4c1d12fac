/**
 * Decides how a server learns of other servers' batches between its periodic reads and pulses.
 *
 * With up to `hintedServersMax` servers, every commit sends a hint (a notification through the database). That costs
 * the database one wake-up and one read per commit and server. So in a larger cluster, the servers poll while the
 * journal changes, at a bounded total rate, and a hint is sent only after a quiet period. Servers that receive no hints
 * poll in the same way.
 */
import type { Clock, Timer } from "../../ports/index.ts";

const hintedServersMax = 4;
const pollMsMin = 5;
/** The maximum number of polls per second by all servers together. */
const pollsPerSecondMax = 2_000;
/** How long after the last batch a server keeps polling. */
const activeMs = 1_000;

/** Dependencies of `PollSchedule`, and the read that it triggers. */
export interface PollScheduleParts {
  readonly clock: Clock;
  /** Returns whether this server receives hints. */
  hasHints(): boolean;
  /** Returns the number of live servers, including this one. */
  serverCount(): number;
  poll(): void;
}

/**
 * Schedules one server's polls of the journal, and decides whether its appends send change hints to the other servers.
 */
export class PollSchedule {
  readonly #parts: PollScheduleParts;
  #changedMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(parts: PollScheduleParts) {
    this.#parts = parts;
  }

  /**
   * Whether the next append must send a change hint. In a large cluster, hints resume after half of `activeMs` without
   * a change, which is before the other servers stop polling.
   */
  get sendsHint(): boolean {
    const count = this.#parts.serverCount();
    return count > 1 && (count <= hintedServersMax || this.#quietMs > activeMs / 2);
  }

  get #quietMs(): number {
    return this.#parts.clock.nowMs() - this.#changedMs;
  }

  /** Records that the journal has changed. Call it when batches have been delivered. */
  onChanged(): void {
    this.#changedMs = this.#parts.clock.nowMs();
    this.onRead();
  }

  /** Schedules the next poll, unless hints or ticks are enough. Call it after each read. */
  onRead(): void {
    const { clock, hasHints, serverCount, poll } = this.#parts;
    const count = serverCount();
    if (this.#timer !== undefined || this.#isStopped || count === 1 || this.#quietMs > activeMs) return;
    if (hasHints() && count <= hintedServersMax) return;
    this.#timer = clock.setTimer(Math.max(pollMsMin, (1000 * count) / pollsPerSecondMax), () => {
      this.#timer = undefined;
      poll();
    });
  }

  /** Cancels the next poll, and schedules no more. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }
}

/**
 * Detects a stalled leader: its disk has not finished an fsync, or its event loop has not run, for longer than
 * an election timeout. Its connections stay healthy, so no follower would start an election; the leader transfers leadership itself.
 *
 * Invariants: one attempt an election timeout; after a stalled event loop only when a tick later this member still leads, for
 * what arrived meanwhile may have deposed it already.
 */
import type { Clock, Logger } from "../../ports/index.ts";

/** The clock that stalls are measured by, and the way to hand leadership over. */
export interface StallGuardParts {
  readonly clock: Pick<Clock, "nowMs">;
  readonly log: Logger;
  readonly electionMs: number;
  isLeader(): boolean;
  /** Whether there is another voter to lead. */
  hasSuccessor(): boolean;
  /** Hands leadership to another member; the outcome shows by itself. */
  giveAway(): void;
}

/** Gives leadership away when the disk or the event loop of this leader stalls. */
export class StallGuard {
  readonly #parts: StallGuardParts;
  #lastTickMs: number;
  /** Appends that the disk has not finished, and since when it has finished none of them. */
  #appends = 0;
  #appendsSinceMs = 0;
  #loopStalled = false;
  #triedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: StallGuardParts) {
    this.#parts = parts;
    this.#lastTickMs = parts.clock.nowMs();
  }

  /** Notes that something is handed to the log. */
  appendBegan(): void {
    if (this.#appends++ === 0) this.#appendsSinceMs = this.#parts.clock.nowMs();
  }

  /** Notes that the log has finished an append, well or not. */
  appendEnded(): void {
    this.#appends--;
    this.#appendsSinceMs = this.#parts.clock.nowMs();
  }

  /** Looks for stalls; called with every tick. */
  tick(): void {
    const { clock, electionMs } = this.#parts;
    const nowMs = clock.nowMs();
    const pausedMs = nowMs - this.#lastTickMs;
    this.#lastTickMs = nowMs;
    if (pausedMs > electionMs) {
      // What the disk finished meanwhile has not been told yet either.
      this.#appendsSinceMs = nowMs;
      this.#loopStalled = true;
      return;
    }
    const isStuck = this.#appends > 0 && nowMs - this.#appendsSinceMs > electionMs;
    if (this.#loopStalled) this.#giveAway("the event loop stalled", nowMs);
    else if (isStuck) this.#giveAway("a WAL write stalled", nowMs);
    this.#loopStalled = false;
  }

  #giveAway(reason: string, nowMs: number): void {
    const { log, electionMs, isLeader, hasSuccessor, giveAway } = this.#parts;
    if (!isLeader() || nowMs - this.#triedMs < electionMs) return;
    this.#triedMs = nowMs;
    if (!hasSuccessor())
      return log.warn("the only voting member stalled for longer than the election timeout", { reason });
    log.warn("leader stalled for longer than the election timeout; transferring leadership", { reason });
    giveAway();
  }
}

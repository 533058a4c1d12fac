/**
 * Detects a stalled leader: one whose disk has not completed a WAL append, or whose event loop has not run, for longer
 * than an election timeout. Its connections stay healthy, so no follower would start an election; the leader transfers
 * leadership itself.
 *
 * Deleting millions of keys is different: it stalls every member, each for a slightly different time. Afterwards a
 * member neither transfers leadership nor lets its election timeout expire, for twice as long as its own deletion took.
 *
 * Invariants: at most one attempt per election timeout. After an event loop stall, the transfer starts only if this
 * member is still the leader one tick later, because messages received during the stall may already have deposed it.
 */
import type { Clock, Logger } from "../../ports/index.ts";

/**
 * Minimum number of keys that applied entries must remove to count as a mass deletion, which is slow on every member.
 */
const massDeletionKeys = 20_000;

/** Dependencies of `StallGuard`: a clock, the leadership state and the transfer operation. */
export interface StallGuardParts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly electionMs: number;
  isLeader(): boolean;
  /** Returns whether there is another voter to transfer leadership to. */
  hasSuccessor(): boolean;
  /** Returns the number of keys in the store. */
  keyCount(): number;
  /** Starts a leadership transfer without waiting for the result. */
  transferToSuccessor(): void;
}

/** Transfers leadership when the leader's disk or event loop stalls. */
export class StallGuard {
  readonly #parts: StallGuardParts;
  #lastTickMs: number;
  /** The number of in-flight WAL appends, and the time since which none has completed. */
  #appends = 0;
  #appendsSinceMs = 0;
  #loopStalled = false;
  #applyBeganMs = 0;
  #keysBeforeApply = 0;
  #peersBusyUntilMs = Number.NEGATIVE_INFINITY;
  #triedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: StallGuardParts) {
    this.#parts = parts;
    this.#lastTickMs = this.#nowMs;
  }

  /**
   * Whether the peers may still be applying a mass deletion, in which case their silence does not indicate a failure.
   */
  get arePeersBusy(): boolean {
    return this.#nowMs < this.#peersBusyUntilMs;
  }

  /** Records that committed entries are about to be applied. */
  applyBegan(): void {
    this.#applyBeganMs = this.#nowMs;
    this.#keysBeforeApply = this.#parts.keyCount();
  }

  /** Records that the entries have been applied. */
  applyEnded(): void {
    if (this.#keysBeforeApply - this.#parts.keyCount() < massDeletionKeys) return;
    const nowMs = this.#nowMs;
    this.#peersBusyUntilMs = Math.max(this.#peersBusyUntilMs, nowMs + 2 * (nowMs - this.#applyBeganMs));
    this.#lastTickMs = this.#appendsSinceMs = nowMs;
  }

  /** Records the start of a WAL append. */
  appendBegan(): void {
    if (this.#appends++ === 0) this.#appendsSinceMs = this.#nowMs;
  }

  /** Records the completion of a WAL append, successful or not. */
  appendEnded(): void {
    this.#appends--;
    this.#appendsSinceMs = this.#nowMs;
  }

  /** Checks for a stall. Call it on every tick. */
  tick(): void {
    const { electionMs } = this.#parts;
    const nowMs = this.#nowMs;
    const pausedMs = nowMs - this.#lastTickMs;
    this.#lastTickMs = nowMs;
    if (pausedMs > electionMs) {
      // Completions of disk writes could not be delivered during the pause, so restart the disk timer.
      this.#appendsSinceMs = nowMs;
      // The peers of an embedded member have stalled with it. A transfer would gain nothing, and would extend all
      // leases.
      this.#loopStalled = this.#parts.clock.isSharedWithPeers !== true;
      return;
    }

    const isStuck = this.#appends > 0 && nowMs - this.#appendsSinceMs > electionMs;
    if (this.#loopStalled) this.#transferToSuccessor("the event loop stalled", nowMs);
    else if (isStuck) this.#transferToSuccessor("a WAL write stalled", nowMs);
    this.#loopStalled = false;
  }

  /**
   * The current time, less any amount by which an embedded member's clock was advanced. Advancing the clock must not
   * count as a stall, because a new leader would extend the expiring leases.
   */
  get #nowMs(): number {
    const { clock } = this.#parts;
    return clock.nowMs() - (clock.leaptMs ?? 0);
  }

  #transferToSuccessor(reason: string, nowMs: number): void {
    const { log, electionMs, isLeader, hasSuccessor, transferToSuccessor } = this.#parts;
    if (!isLeader() || nowMs - this.#triedMs < electionMs) return;

    this.#triedMs = nowMs;
    if (!hasSuccessor())
      return log.warn("the only voting member stalled for longer than the election timeout", { reason });

    log.warn("leader stalled for longer than the election timeout; transferring leadership", { reason });
    transferToSuccessor();
  }
}

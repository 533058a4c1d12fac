/**
 * Detects a leader whose disk has not completed a WAL append for longer than an election timeout. Its heartbeats
 * continue, so no follower would start an election; the leader transfers leadership itself.
 *
 * It does so only to a voter that is doing better: one that has stored a probe, an entry appended during the stall.
 * Shared storage stalls all members, and each needless new leader would restart the TTLs of all leases. For the same
 * reason, a stalled event loop is only logged: voters that kept running elect a new leader by themselves.
 *
 * Deleting millions of keys is different: it stalls every member, each for a slightly different time. Afterwards a
 * member neither transfers leadership nor lets its election timeout expire, for twice as long as its own deletion took.
 *
 * Invariant: at most one attempt per election timeout.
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
  /** Appends a probe to the log and returns its index, or undefined if none was appended. */
  appendProbe(): number | undefined;
  /** Returns whether another voter has stored the entry at `index`. */
  isStoredByVoter(index: number): boolean;
  /** Starts a leadership transfer to a voter that has stored the entry at `index`, without waiting for the result. */
  transferToSuccessor(index: number): void;
}

/** Transfers leadership when the leader's disk stalls and another voter's does not. */
export class StallGuard {
  readonly #parts: StallGuardParts;
  #lastTickMs: number;
  /** The number of in-flight WAL appends, and the time since which none has completed. */
  #appends = 0;
  #appendsSinceMs = 0;
  /** The index of the current stall's probe, and the time at which another voter was first seen to have it. */
  #probe: { readonly index: number; storedMs?: number } | undefined;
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
    this.#probe = undefined;
    this.#appendsSinceMs = this.#nowMs;
  }

  /** Checks for a stall. Call it on every tick. */
  tick(): void {
    const { log, electionMs, isLeader, hasSuccessor, transferToSuccessor } = this.#parts;
    const nowMs = this.#nowMs;
    const wasPaused = nowMs - this.#lastTickMs > electionMs;
    this.#lastTickMs = nowMs;

    // Completions of disk writes could not be delivered during a pause, so restart the disk timer.
    if (wasPaused) this.#appendsSinceMs = nowMs;
    if (wasPaused || !isLeader()) this.#probe = undefined;
    if (!isLeader()) return;
    if (wasPaused) return this.#warn("the event loop stalled");

    const stalledMs = this.#appends > 0 ? nowMs - this.#appendsSinceMs : 0;
    const index = stalledMs > electionMs / 2 && hasSuccessor() ? this.#probeVoters(nowMs) : undefined;
    if (stalledMs <= electionMs || nowMs - this.#triedMs < electionMs) return;

    const reason = "a WAL write stalled";
    this.#triedMs = nowMs;
    if (index === undefined) return this.#warn(reason);

    log.warn("leader stalled for longer than the election timeout; transferring leadership", { reason });
    transferToSuccessor(index);
  }

  /** Appends the probe of this stall, and returns its index once it has shown that another voter is doing better. */
  #probeVoters(nowMs: number): number | undefined {
    const { electionMs, appendProbe, isStoredByVoter } = this.#parts;
    const index = this.#probe?.index ?? appendProbe();
    if (index === undefined) return undefined;

    this.#probe ??= { index };
    if (!isStoredByVoter(index)) return undefined;

    // A shared stall does not end on all members at the same moment.
    this.#probe.storedMs ??= nowMs;
    return nowMs - this.#probe.storedMs >= electionMs / 4 ? index : undefined;
  }

  /**
   * The current time, less any amount by which an embedded member's clock was advanced. Advancing the clock must not
   * count as a stall.
   */
  get #nowMs(): number {
    const { clock } = this.#parts;
    return clock.nowMs() - (clock.leaptMs ?? 0);
  }

  #warn(reason: string): void {
    const { log, hasSuccessor } = this.#parts;
    if (hasSuccessor()) log.warn("leader stalled for longer than the election timeout", { reason });
    else log.warn("the only voting member stalled for longer than the election timeout", { reason });
  }
}

/**
 * The clock against which lease TTLs are measured: monotonic time, minus the time in which this member could not have
 * renewed a lease. Such an interruption is a pause of the process (garbage collection, SIGSTOP, a blocking system
 * call), or a wait for the disk, the quorum or the journal.
 *
 * Invariants: the clock never goes back, and never runs faster than real time. It advances during the first `graceMs`
 * of each interruption and then stops, so leases still expire on a member that is merely slow.
 */
import type { Clock } from "../../ports/index.ts";

/** The interval at which the leader must call `LeaseClock.tick`. */
export const leaseTickMs = 100;
const graceMs = 2 * leaseTickMs;
const never = Number.POSITIVE_INFINITY;

/** A clock that pauses while leases cannot be renewed. */
export class LeaseClock {
  readonly #clock: Pick<Clock, "nowMs" | "leaptMs">;
  #excludedMs = 0;
  #readMs: number;
  #tickedMs = never;
  #waitCount = 0;
  /**
   * The time since which the operations passed to `during` have been pending without any of them finishing; `Infinity`
   * if none is pending.
   */
  #waitingSinceMs = never;

  constructor(clock: Pick<Clock, "nowMs" | "leaptMs">) {
    this.#clock = clock;
    this.#readMs = clock.nowMs() - (clock.leaptMs ?? 0);
  }

  /** Returns the current time of the lease clock in milliseconds. The origin is arbitrary. */
  nowMs(): number {
    const { leaptMs = 0 } = this.#clock;
    const realMs = this.#clock.nowMs() - leaptMs;
    const stoppedMs = Math.max(this.#readMs, Math.min(this.#tickedMs, this.#waitingSinceMs) + graceMs);
    if (realMs > stoppedMs) this.#excludedMs += realMs - stoppedMs;
    this.#readMs = realMs;
    return realMs + leaptMs - this.#excludedMs;
  }

  /**
   * Records that the process is running. After the first call, a gap of more than `graceMs` between calls counts as a
   * pause.
   */
  tick(): void {
    this.nowMs();
    this.#tickedMs = this.#readMs;
  }

  /**
   * Awaits an operation that lease renewals depend on, and returns its result. The lease clock stops if such operations
   * are pending and none of them has completed for `graceMs`.
   */
  async during<Result>(operation: Promise<Result>): Promise<Result> {
    this.nowMs();
    if (this.#waitCount++ === 0) this.#waitingSinceMs = this.#readMs;
    try {
      return await operation;
    } finally {
      this.nowMs();
      this.#waitingSinceMs = --this.#waitCount === 0 ? never : this.#readMs;
    }
  }
}

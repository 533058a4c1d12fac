/**
 * Retries a failed election without waiting for a full election timeout. Votes can split, and the first pre-vote after
 * a leader failure is rejected by members whose leader lease has not expired yet. The Raft core would then wait another
 * election timeout, during which writes are unavailable. Instead, a member without a leader campaigns again after a
 * short random delay.
 *
 * This is safe because it uses pre-vote: members that have a leader reject it, and the term does not increase. Every
 * term change restarts the delay, so members that have just voted do not disrupt an election in progress.
 * Bound: at most `triesMax` attempts without a leader; after that only the core's own timeouts apply.
 */
import type { Clock, Random, Timer } from "../../ports/index.ts";
import type { MemberOptions } from "../member-options.ts";

/**
 * Retry delay and jitter, as fractions of the election timeout. An election takes about a quarter of that timeout on
 * the slowest network that the timeout is suitable for.
 */
const waitPerElectionMin = 0.2;
const waitPerElectionSpread = 0.25;
const triesMax = 8;

/** Dependencies of `ElectionRetry`: a clock, randomness, and operations on the Raft core. */
export interface ElectionRetryParts {
  readonly clock: Clock;
  readonly random: Pick<Random, "below">;
  readonly options: Pick<MemberOptions, "electionMs" | "preVote">;
  /** Returns the leader's ID, or 0n if there is no leader. */
  leaderId(): bigint;
  /** Returns whether this member may campaign, which is the case if it is a voter. */
  mayStand(): boolean;
  campaign(): void;
}

/** Campaigns again after a short delay while there is no leader. */
export class ElectionRetry {
  readonly #parts: ElectionRetryParts;
  #timer: Timer | undefined;
  #tries = 0;

  constructor(parts: ElectionRetryParts) {
    this.#parts = parts;
  }

  /** Restarts the retry delay. Call it when the leader, the role or the term changes. */
  changed(): void {
    this.stop();
    if (this.#parts.leaderId() !== 0n) this.#tries = 0;
    else if (this.#parts.options.preVote) this.#standLater();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #standLater(): void {
    const { clock, random, options, leaderId, mayStand, campaign } = this.#parts;
    if (this.#tries >= triesMax) return;

    const spreadMs = Math.max(1, Math.floor(options.electionMs * waitPerElectionSpread));
    const waitMs = options.electionMs * waitPerElectionMin + random.below(spreadMs);
    this.#timer = clock.setTimer(waitMs, () => {
      this.#timer = undefined;
      if (leaderId() !== 0n) return;

      this.#tries++;
      if (mayStand()) campaign();

      // Campaigning again as a pre-candidate changes neither role nor term, so `changed` is not called.
      if (this.#timer === undefined && leaderId() === 0n) this.#standLater();
    });
  }
}

/**
 * Speeds up failover when the leader's process exits. If the leader's host refuses connections, a follower forgets the
 * leader, so that it can vote for others, and campaigns after a short random delay instead of a full election timeout.
 *
 * A refused connection does not prove that the leader is down. Pre-vote makes a false positive harmless: members that
 * still receive the leader's messages reject the pre-vote, and a message from the leader during the delay cancels the
 * campaign. This feature is disabled without pre-vote.
 */

import type { Clock, Logger, Random, Timer } from "../../ports/index.ts";
import { formatId } from "../../state/membership/index.ts";
import type { MemberOptions } from "../member-options.ts";

/** Maximum random delay before campaigning, as a fraction of the election timeout. The jitter avoids split votes. */
const spreadPerElection = 0.1;

/** Dependencies of `EarlyElection`: a clock, randomness, and operations on the Raft core. */
export interface EarlyElectionParts {
  readonly memberId: bigint;
  readonly clock: Clock;
  readonly random: Pick<Random, "below">;
  readonly log: Logger;
  readonly options: Pick<MemberOptions, "electionMs" | "preVote">;
  /** Returns the leader's ID, or 0n if there is no leader. */
  leaderId(): bigint;
  forgetLeader(): void;
  campaign(): void;
}

/** Starts an election early when the leader's process appears to have exited. */
export class EarlyElection {
  readonly #parts: EarlyElectionParts;
  #timer: Timer | undefined;

  constructor(parts: EarlyElectionParts) {
    this.#parts = parts;
  }

  /** Schedules a campaign if this peer is the leader. Call it when the peer's process appears to have exited. */
  gone(id: bigint): void {
    const { memberId, leaderId, options, clock, random, log, forgetLeader, campaign } = this.#parts;
    if (id !== leaderId() || id === memberId || !options.preVote || this.#timer !== undefined) return;

    log.info("leader refused the connection; starting an election before the timeout", {
      "leader-member-id": formatId(id),
    });
    forgetLeader();

    const waitMs = random.below(Math.max(1, Math.floor(options.electionMs * spreadPerElection)));
    this.#timer = clock.setTimer(waitMs, () => {
      this.#timer = undefined;
      if (leaderId() === 0n) campaign();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }
}

// A node's state concerning the witness. This file has no logic. The state is not durable, so a restarted node must
// query the witness again.

import type { WitnessRequest } from "../witness-record.ts";

/**
 * A node's role with respect to the witness.
 *
 * - `holding`: the leader holds the witness, so half of the voters are a quorum.
 * - `released`: the record is known to be free, so any half of the voters can take over.
 * - `recovering`: the leader needs a majority, but the record may still be held.
 * - `none`: the node is not the leader.
 */
export type WitnessRole = "none" | "holding" | "recovering" | "released";

/** One node's state for one epoch of the witness. */
export class WitnessState {
  readonly epoch: number;
  role: WitnessRole = "none";
  /**
   * Sequence number of the last witness request. It is never reset, because a candidate keeps its term when it becomes
   * the leader.
   */
  sequence = 0;
  /** The witness request whose response this node waits for. Responses to earlier requests are ignored. */
  awaited: WitnessRequest | undefined;
  /** The witness request that the next Ready hands to the application, if any. */
  unsent: WitnessRequest | undefined;
  /** Number of ticks left until the next witness request may be sent. */
  waitTicks = 0;
  isPreVoteGranted = false;
  /**
   * The voters that the group will have after its unapplied membership change. A quorum that uses the witness must also
   * include a majority of them. `unchanged`: there is no such requirement. `blocked`: the witness cannot be used in any
   * quorum.
   */
  nextVoters: readonly bigint[] | "unchanged" | "blocked" = "blocked";

  /** An index that was durable on the leader `lagTicks` ago, and that a majority has not acknowledged since. */
  lagIndex = 0;
  lagTicks = 0;
  /** Number of consecutive ticks in which a majority of the voters kept up with the leader. */
  healthyTicks = 0;
  /** Consecutive ticks in which the leader needed the witness and did not hold it. */
  stalledTicks = 0;
  /** Map from each voter that has announced its shutdown to the number of ticks until the announcement expires. */
  readonly departing = new Map<bigint, number>();

  constructor(epoch: number) {
    this.epoch = epoch;
  }

  /** Forgets everything that belonged to the node's previous role or term. */
  reset(): void {
    this.role = "none";
    this.awaited = this.unsent = undefined;
    this.isPreVoteGranted = false;
    this.departing.clear();
    this.waitTicks = this.lagIndex = this.lagTicks = this.healthyTicks = this.stalledTicks = 0;
  }
}

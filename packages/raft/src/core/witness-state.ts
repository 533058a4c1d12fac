// A node's state for the witness, without logic. It is not durable, so a restarted node must query the witness again.

import type { WitnessRequest } from "../witness-record.ts";

/**
 * A leader's use of the witness. `holding`: half of the voters are a quorum. `released`: the record is known to be free, so any half
 * can take over. `recovering`: a majority is required, but the record may be held. Every other node has `none`.
 */
export type WitnessRole = "none" | "holding" | "recovering" | "released";

/** One node's state for one epoch of the witness. */
export class WitnessState {
  readonly epoch: number;
  role: WitnessRole = "none";
  /** Sequence number of the last witness request. It is never reset, because a candidate keeps its term when it becomes the leader. */
  sequence = 0;
  /** The witness request whose response this node waits for. Responses to earlier requests are ignored. */
  awaited: WitnessRequest | undefined;
  /** The witness request that the next Ready hands to the application, if any. */
  unsent: WitnessRequest | undefined;
  /** Ticks until a request may be sent. */
  waitTicks = 0;
  isPreVoteGranted = false;
  /**
   * The voters after an unapplied membership change. A quorum that uses the witness must also include a majority of them.
   * `unchanged`: there is no such requirement. `blocked`: the witness cannot be used in any quorum.
   */
  nextVoters: readonly bigint[] | "unchanged" | "blocked" = "blocked";

  /** An index that was durable on the leader `lagTicks` ago, and that a majority has not acknowledged since. */
  lagIndex = 0;
  lagTicks = 0;
  /** Consecutive ticks in which a majority kept up. */
  healthyTicks = 0;
  /** Consecutive ticks in which the leader needed the witness and did not hold it. */
  stalledTicks = 0;
  /** The voters that have announced their shutdown, with the ticks until each announcement expires. */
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

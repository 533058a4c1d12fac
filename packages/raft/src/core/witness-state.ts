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
  /** The number of the last request; never reset, because a candidate and the leader that it becomes share a term. */
  sequence = 0;
  /** The request whose response counts. Responses to all others are ignored. */
  awaited: WitnessRequest | undefined;
  /** The request for the next Ready. */
  unsent: WitnessRequest | undefined;
  /** Ticks until a request may be sent. */
  waitTicks = 0;
  isPreVoteGranted = false;
  /** The voters after an unapplied change, of which a half must include a majority. `blocked`: no half is a quorum. */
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

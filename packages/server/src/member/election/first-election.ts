/**
 * Implements `--initial-election-tick-advance`: a starting member that finds peers but no leader campaigns before the
 * first election timeout. Once connected to a quorum, it starts a pre-vote. Members that have a leader reject it, so
 * rejoining a healthy cluster is not disruptive. Members that start together campaign in ID order to avoid split votes,
 * and skip their turn if the term has changed, which means that an election is in progress.
 *
 * Without pre-vote, a campaign would depose the leader. In that case, as in etcd, the election timer is advanced to two
 * ticks before it expires once two peers are connected, which leaves time for a heartbeat to arrive. A member that has
 * too few peers after five seconds waits for the normal timeout.
 */

import type { Clock, Logger, PeerNetwork, Timer } from "../../ports/index.ts";
import type { Membership } from "../../state/membership/index.ts";
import { electionTicks, type MemberOptions } from "../member-options.ts";

const lookEveryMs = 10;
const looksMax = 500;
/**
 * Delay between the campaigns of successive members, as a fraction of the election timeout. It is long enough for a
 * fast election to finish.
 */
const turnPerElection = 0.05;
/** Minimum number of connected peers before the election timer is advanced. It applies only without pre-vote. */
const peersMin = 2;
const ticksLeft = 2;

/** Dependencies of `FirstElection`: peer connection state and operations on the Raft core. */
export interface FirstElectionParts {
  readonly memberId: bigint;
  readonly membership: Pick<Membership, "voters">;
  readonly network: Pick<PeerNetwork, "activeSinceMs">;
  readonly clock: Clock;
  readonly log: Logger;
  readonly options: Pick<MemberOptions, "initialElectionTickAdvance" | "electionMs" | "heartbeatMs" | "preVote">;
  leaderId(): bigint;
  term(): number;
  /** Advances the Raft clock by one tick. */
  tick(): void;
  campaign(): void;
}

/** Starts the first election early on a member that finds peers but no leader. */
export class FirstElection {
  readonly #parts: FirstElectionParts;
  #timer: Timer | undefined;
  #looks = 0;

  constructor(parts: FirstElectionParts) {
    this.#parts = parts;
  }

  /** Starts polling for connected peers. Call it once. */
  start(): void {
    if (this.#parts.options.initialElectionTickAdvance === true) this.#lookLater();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #lookLater(): void {
    if (this.#looks++ >= looksMax) return;
    this.#timer = this.#parts.clock.setTimer(lookEveryMs, () => this.#look());
  }

  #look(): void {
    const { memberId, membership, network, leaderId, options } = this.#parts;
    if (leaderId() !== 0n) return;

    const voters = membership.voters.map(({ id }) => id);
    const connected = voters.filter((id) => id === memberId || network.activeSinceMs(id) !== undefined);
    const isEnough = options.preVote ? connected.length > voters.length / 2 : connected.length > peersMin;
    if (!isEnough || !connected.includes(memberId)) this.#lookLater();
    else if (options.preVote) this.#standInTurn(connected.filter((id) => id < memberId).length);
    else this.#forward(connected.length - 1);
  }

  #standInTurn(before: number): void {
    const { clock, leaderId, term, options, log, campaign } = this.#parts;
    const knownTerm = term();
    this.#timer = clock.setTimer(before * options.electionMs * turnPerElection, () => {
      if (leaderId() !== 0n || term() !== knownTerm) return;
      log.info("initialized peer connections; no leader found, starting an election");
      campaign();
    });
  }

  #forward(peers: number): void {
    const { leaderId, options, log, tick } = this.#parts;
    const ticks = Math.max(0, electionTicks(options) - ticksLeft);
    log.info("initialized peer connections; fast-forwarding election ticks", {
      "forward-ticks": ticks,
      "active-remote-members": peers,
    });

    for (let i = 0; i < ticks && leaderId() === 0n; i++) tick();
  }
}

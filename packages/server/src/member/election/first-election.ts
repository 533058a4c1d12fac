/**
 * `--initial-election-tick-advance`: a member that starts and finds others, but no leader, need not wait a whole election timeout before
 * it stands. Once it is connected with a quorum it asks the others by pre-vote: whoever hears a leader refuses, so that a member that
 * comes back to a working cluster disturbs nobody. Members that start together stand one after the other, by their ids, so that votes
 * do not split; a term that began meanwhile means that an election is under way.
 *
 * Without pre-vote standing would depose a leader. There the timeout is moved forward as in etcd, to two ticks before its end, once two
 * peers are connected: time for a leader to make itself heard. A member that finds nobody for five seconds waits as usual.
 */
import type { Membership } from "../../membership/index.ts";
import type { Clock, Logger, PeerNetwork, Timer } from "../../ports/index.ts";
import { electionTicks, type MemberOptions } from "../member-options.ts";

const lookEveryMs = 10;
const looksMax = 500;
/** Part of an election timeout that each member leaves to those before it: a quick election takes less. */
const turnPerElection = 0.05;
/** Peers whose connection says, without pre-vote, that a leader could be heard. */
const peersMin = 2;
const ticksLeft = 2;

/** Collaborators of `FirstElection`: the connections, and the consensus core that stands. */
export interface FirstElectionParts {
  readonly memberId: bigint;
  readonly membership: Pick<Membership, "voters">;
  readonly network: Pick<PeerNetwork, "activeSinceMs">;
  readonly clock: Clock;
  readonly log: Logger;
  readonly options: Pick<MemberOptions, "initialElectionTickAdvance" | "electionMs" | "heartbeatMs" | "preVote">;
  leaderId(): bigint;
  term(): number;
  /** Lets a tick of raft's time pass. */
  tick(): void;
  campaign(): void;
}

/** Brings forward the first election of a member that finds others, but no leader. */
export class FirstElection {
  readonly #parts: FirstElectionParts;
  #timer: Timer | undefined;
  #looks = 0;

  constructor(parts: FirstElectionParts) {
    this.#parts = parts;
  }

  /** Begins to look for peers; called once. */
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

/**
 * Leadership transfer, on an operator's request or before this member stops or is removed. The Raft core performs the
 * transfer; this module picks the target and waits for the result.
 */
import { etcdError } from "@etcd-ts/proto";
import type { Status } from "@etcd-ts/raft";
import { waitMs } from "../../lib/wait.ts";
import type { Clock, Logger, PeerNetwork } from "../../ports/index.ts";
import { formatId, type Membership } from "../../state/membership/index.ts";

const lookEveryMs = 20;
/** Maximum number of transfer attempts in one `transferToSuccessor` call. */
const triesMax = 2;

/** Dependencies of `Leadership`: the voters, their connection state, and the Raft core's transfer operation. */
export interface LeadershipParts {
  readonly memberId: bigint;
  readonly membership: Pick<Membership, "member" | "voters">;
  readonly network: Pick<PeerNetwork, "activeSinceMs">;
  readonly clock: Clock;
  readonly log: Logger;
  readonly timeoutMs: number;
  readonly electionMs: number;
  leaderId(): bigint;
  /** Returns the Raft core's status, which on the leader includes each member's replication progress. */
  status(): Pick<Status, "commit" | "progress">;
  transfer(target: bigint): void;
  /**
   * Ranks a voter as this leader's successor; higher is better. Rank 0 is chosen only if there is no other candidate.
   */
  rankOf(id: bigint): number;
}

/** Transfers leadership to another member and waits for the transfer to complete. */
export class Leadership {
  /** The last transfer that an operator requested from this member, with its `Clock.nowMs` time. */
  lastRequested: { readonly target: bigint; readonly atMs: number } | undefined;
  readonly #parts: LeadershipParts;
  #transferring: Promise<void> | undefined;
  #lastFailed: bigint | undefined;

  constructor(parts: LeadershipParts) {
    this.#parts = parts;
  }

  /**
   * Transfers leadership to a voter, on an operator's request unless `isAutomatic`. Resolves with an error if the
   * transfer is rejected or times out.
   */
  async moveTo(target: bigint, { isAutomatic = false } = {}): Promise<Error | undefined> {
    const { memberId, membership, leaderId, clock, timeoutMs, electionMs } = this.#parts;
    if (leaderId() !== memberId) return etcdError("notLeader");

    const member = membership.member(target);
    if (member === undefined || member.isLearner) return etcdError("badLeaderTransferee");
    if (isAutomatic) return this.#move(target, 2 * electionMs);

    // Record the transfer before it starts: the new leader asks for this record as soon as it is elected.
    this.lastRequested = { target, atMs: clock.nowMs() };
    return this.#move(target, timeoutMs);
  }

  /**
   * Transfers leadership to the best available voter, before a shutdown or after a stall. It prefers the voter with the
   * most committed entries, then the higher rank, then the one that has been connected longest. Voters of rank 0 come
   * last, and those that lack the entry at `storedIndex` are left out. A failure is only logged.
   */
  transferToSuccessor(storedIndex = 0): Promise<void> {
    this.#transferring ??= this.#transferToSuccessor(storedIndex).finally(() => {
      this.#transferring = undefined;
    });
    return this.#transferring;
  }

  /**
   * Moves leadership away from a member that is about to be removed, if it is the leader. Otherwise its peers would
   * ignore it after the removal and have no leader for an election timeout. If the removed member is not this member,
   * this member takes over leadership itself. A failed transfer is not an error.
   */
  async release(id: bigint): Promise<void> {
    const { memberId, membership, clock, electionMs, leaderId, transfer } = this.#parts;
    if (leaderId() !== id) return;
    if (id === memberId) return this.transferToSuccessor();
    if (!membership.voters.some((voter) => voter.id === memberId)) return;

    const startedMs = clock.nowMs();
    transfer(memberId);
    while (leaderId() !== memberId && clock.nowMs() - startedMs < electionMs) await waitMs(clock, lookEveryMs);
  }

  async #transferToSuccessor(storedIndex: number): Promise<void> {
    const { memberId, leaderId, membership, log, electionMs } = this.#parts;
    for (let tries = 0; tries < triesMax && leaderId() === memberId && membership.voters.length > 1; tries++) {
      const target = this.#successor(storedIndex);
      // The Raft core aborts a transfer that takes longer than an election timeout.
      const error = target === undefined ? etcdError("unhealthy") : await this.#move(target, electionMs);
      this.#lastFailed = error === undefined ? undefined : target;
      if (error !== undefined) log.warn("leadership transfer failed", { error: error.message });
      if (target === undefined) return;
    }
  }

  async #move(target: bigint, limitMs: number): Promise<Error | undefined> {
    const { clock, log, network, leaderId, transfer, memberId } = this.#parts;
    if (target === memberId) return undefined;

    const startedMs = clock.nowMs();
    const ids = { "current-leader-member-id": formatId(leaderId()), "transferee-member-id": formatId(target) };
    log.info("leadership transfer starting", ids);
    transfer(target);

    while (leaderId() !== target) {
      const isGone = network.activeSinceMs(target) === undefined;
      if (isGone || clock.nowMs() - startedMs >= limitMs) return etcdError("timeoutLeaderTransfer");
      await waitMs(clock, lookEveryMs);
    }

    log.info("leadership transfer finished", { ...ids, "took-ms": Math.round(clock.nowMs() - startedMs) });
    return undefined;
  }

  #successor(storedIndex: number): bigint | undefined {
    const { membership, memberId, network, status, rankOf } = this.#parts;
    const { commit, progress } = status();
    const candidates: Candidate[] = [];
    for (const { id } of membership.voters) {
      const sinceMs = id === memberId ? undefined : network.activeSinceMs(id);
      const match = progress.get(id)?.match;
      if (sinceMs !== undefined && match !== undefined && match >= storedIndex)
        candidates.push({ id, sinceMs, rank: rankOf(id), heldIndex: Math.min(match, commit) });
    }

    candidates.sort(byFitness);
    // After a failed attempt, prefer a different candidate.
    return (candidates.find(({ id }) => id !== this.#lastFailed) ?? candidates[0])?.id;
  }
}

interface Candidate {
  readonly id: bigint;
  readonly sinceMs: number;
  readonly rank: number;
  /** The highest committed index that the candidate has replicated. */
  readonly heldIndex: number;
}

function byFitness(left: Candidate, right: Candidate): number {
  const byWillingness = Math.sign(right.rank) - Math.sign(left.rank);
  return byWillingness || right.heldIndex - left.heldIndex || right.rank - left.rank || left.sinceMs - right.sinceMs;
}

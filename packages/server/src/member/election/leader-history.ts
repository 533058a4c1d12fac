/**
 * Tracks when a leader was last elected or lost. This determines the cause reported for a timed-out request (with
 * etcd's errors and conditions, which clients and operators rely on), and how long calls that require a leader wait for
 * one.
 */
import { type EtcdError, etcdError, grpcCodes } from "@etcd-ts/proto";
import type { Clock, PeerNetwork } from "../../ports/index.ts";
import type { Membership } from "../../state/membership/index.ts";

/** Number of election timeouts without a leader after which streams that require one are closed, as in etcd. */
const missingElections = 3;
const waitingMax = 100_000;

/** Dependencies of `LeaderHistory`: the current leader and peer connection times. */
export interface LeaderHistoryParts {
  readonly memberId: bigint;
  readonly membership: Pick<Membership, "members">;
  readonly network: Pick<PeerNetwork, "activeSinceMs">;
  readonly clock: Clock;
  readonly electionMs: number;
  /** Whether a request that times out without a leader fails with gRPC code Unknown, as in etcd 3.4. */
  readonly unknownDeadlines?: boolean | undefined;
  /** Returns the leader's ID, or 0n if there is no leader. */
  leaderId(): bigint;
}

/** Describes a request that timed out. */
export interface TimedOutRequest {
  readonly startedMs: number;
  /** Whether the request was submitted to the Raft core. Requests stay queued while there is no leader. */
  readonly wasProposed: boolean;
}

/** Tracks leader changes and uses them to choose the error for a timed-out request. */
export class LeaderHistory {
  readonly #parts: LeaderHistoryParts;
  readonly #missingListeners = new Set<() => void>();
  #electedMs = Number.NEGATIVE_INFINITY;
  /** When the leader was lost; undefined while there is one. */
  #lostMs: number | undefined;
  #isMissing = false;
  readonly #waiting: (() => void)[] = [];
  readonly #waitingUntilMissing: (() => void)[] = [];

  constructor(parts: LeaderHistoryParts) {
    this.#parts = parts;
  }

  /** Records the election time. Call it when a new leader becomes known. */
  elected(): void {
    this.#electedMs = this.#parts.clock.nowMs();
    this.#lostMs = undefined;
    // Defer the waiting calls, because `leaderId()` returns the new leader only after this method has returned.
    if (this.#waiting.length + this.#waitingUntilMissing.length > 0)
      this.#parts.clock.endOfTurn(() => this.#resumeWaiting());
  }

  /**
   * Waits for a leadership transfer or an election to finish. Call it while there is no leader. Calls `resume` once
   * there is a leader, or one election timeout after the previous leader was lost. Returns false, and never calls
   * `resume`, if that time has already passed, this member has never had a leader, or `waitingMax` calls are waiting.
   */
  awaitLeader(resume: () => void): boolean {
    if (!this.#expectsLeader || this.#waiting.length >= waitingMax) return false;
    this.#waiting.push(resume);
    return true;
  }

  /**
   * Like `awaitLeader`, but waits until there is a leader or `isMissing` is true. Returns false if it is true already.
   */
  awaitLeaderOrMissing(resume: () => void): boolean {
    if (this.#isMissing || this.#waitingUntilMissing.length >= waitingMax) return false;
    this.#waitingUntilMissing.push(resume);
    return true;
  }

  get #expectsLeader(): boolean {
    const { clock, electionMs } = this.#parts;
    if (this.#electedMs === Number.NEGATIVE_INFINITY) return false;
    return this.#lostMs === undefined || clock.nowMs() - this.#lostMs < electionMs;
  }

  #resumeWaiting(): void {
    const hasLeader = this.#parts.leaderId() !== 0n;
    if (hasLeader || !this.#expectsLeader) for (const resume of this.#waiting.splice(0)) resume();
    if (hasLeader || this.#isMissing) for (const resume of this.#waitingUntilMissing.splice(0)) resume();
  }

  /** Whether there has been no leader for three election timeouts. */
  get isMissing(): boolean {
    return this.#isMissing;
  }

  /**
   * Registers a listener for each time the cluster has had no leader for three election timeouts. Returns a function
   * that unregisters it.
   */
  onMissing(run: () => void): () => void {
    this.#missingListeners.add(run);
    return () => this.#missingListeners.delete(run);
  }

  /** Checks for a missing leader and notifies the listeners. Call it on every tick. */
  tick(): void {
    const { clock, electionMs, leaderId } = this.#parts;
    this.#resumeWaiting();

    if (leaderId() !== 0n) {
      this.#lostMs = undefined;
      this.#isMissing = false;
      return;
    }
    this.#lostMs ??= clock.nowMs();
    if (this.#isMissing || clock.nowMs() - this.#lostMs < missingElections * electionMs) return;
    this.#isMissing = true;
    for (const run of [...this.#missingListeners]) run();
  }

  /** Returns the error for a timed-out request, according to its most likely cause. */
  timeoutError({ startedMs, wasProposed }: TimedOutRequest): EtcdError {
    const { electionMs, leaderId, unknownDeadlines } = this.#parts;
    const leader = leaderId();
    if (!wasProposed && leader === 0n)
      return etcdError("contextDeadlineExceeded", unknownDeadlines === true ? { grpc: grpcCodes.unknown } : {});

    // Assume that the previous leader failed about two election timeouts before its successor became known.
    if (startedMs > this.#electedMs - 2 * electionMs && startedMs < this.#electedMs)
      return etcdError("timeoutDueToLeaderFail");
    return etcdError(leader === 0n || this.#wasConnected(leader, startedMs) ? "timeout" : "timeoutDueToConnectionLost");
  }

  /**
   * Returns whether this member has been connected to the leader (or, as leader, to a quorum) continuously since
   * `sinceMs`.
   */
  #wasConnected(leader: bigint, sinceMs: number): boolean {
    const { memberId, membership, network } = this.#parts;
    const isConnected = (id: bigint) => (network.activeSinceMs(id) ?? Number.POSITIVE_INFINITY) < sinceMs;
    if (leader !== memberId) return isConnected(leader);

    const { members } = membership;
    const count = members.filter(({ id }) => id === memberId || isConnected(id)).length;
    return count >= Math.floor(members.length / 2) + 1;
  }
}

// Everything that a node knows about the other nodes: the current membership, one `Progress` per tracked node, and the
// votes of the current election. The voters' `Progress` objects are also kept in a plain array per voter set, so that
// computing the commit index needs no lookups by ID. Invariant: the tracked nodes are exactly the incoming voters, the
// outgoing voters and the learners.

import { isJoint } from "../conf-change/index.ts";
import { jointCommittedIndex, jointVoteResult, VoteResult, voteResult } from "../quorum/index.ts";
import { type ConfState, emptyConfState } from "../types.ts";
import { Progress } from "./progress.ts";

/** The limits on in-flight appends with which each `Progress` is created. */
export interface InflightLimits {
  maxInflightMsgs: number;
  maxInflightBytes: number;
}

/** A membership configuration to install in the `ProgressTracker`. */
export interface Installation {
  confState: ConfState;
  /** Nodes whose progress is reset even if they are already tracked. */
  fresh: ReadonlySet<bigint>;
  lastIndex: number;
}

/** The membership, and the replication progress of each member. */
export class ProgressTracker {
  readonly #limits: InflightLimits;
  #confState: ConfState = emptyConfState();
  #byId = new Map<bigint, Progress>();
  #all: Progress[] = [];
  #incoming: Progress[] = [];
  #outgoing: Progress[] = [];
  readonly #votes = new Map<bigint, boolean>();
  readonly #ackedIncoming: number[] = [];
  readonly #ackedOutgoing: number[] = [];

  constructor(limits: InflightLimits) {
    this.#limits = limits;
  }

  /** The membership in force. Do not modify. */
  get confState(): ConfState {
    return this.#confState;
  }

  /** The `Progress` of every tracked node, sorted by node ID. */
  get all(): readonly Progress[] {
    return this.#all;
  }

  /** True when there is exactly one voter and no second set of voters. */
  get isSingleton(): boolean {
    return this.#incoming.length === 1 && this.#outgoing.length === 0;
  }

  progress(id: bigint): Progress | undefined {
    return this.#byId.get(id);
  }

  /** Returns whether a node is an incoming or an outgoing voter. */
  isVoter(id: bigint): boolean {
    return this.#confState.voters.includes(id) || this.#confState.votersOutgoing.includes(id);
  }

  /** Returns the progress of every incoming and outgoing voter, without duplicates, sorted by ID. */
  voters(): Progress[] {
    return this.#all.filter((progress) => !progress.isLearner);
  }

  /** Installs a membership. Nodes that remain keep their progress, unless they are in `fresh`. */
  install({ confState, fresh, lastIndex }: Installation): void {
    const byId = new Map<bigint, Progress>();
    const learners = new Set(confState.learners);
    for (const id of trackedIds(confState)) {
      const known = fresh.has(id) ? undefined : this.#byId.get(id);
      const progress = known ?? this.#newProgress(id, lastIndex);
      progress.isLearner = learners.has(id);
      byId.set(id, progress);
    }
    this.#confState = confState;
    this.#byId = byId;
    this.#all = [...byId.values()];
    this.#incoming = confState.voters.map((id) => byId.get(id)!);
    this.#outgoing = confState.votersOutgoing.map((id) => byId.get(id)!);
  }

  /**
   * Returns the highest index that a majority has acknowledged. A joint configuration needs a majority of both voter
   * sets.
   */
  committedIndex(): number {
    const incoming = this.#incoming;
    if (incoming.length === 1 && this.#outgoing.length === 0) return incoming[0]!.match;
    return jointCommittedIndex(matches(incoming, this.#ackedIncoming), matches(this.#outgoing, this.#ackedOutgoing));
  }

  /**
   * Like `committedIndex`, but uses `acknowledged`, a map from node ID to the number it acknowledged. A missing node
   * counts as 0.
   */
  agreedOn(acknowledged: ReadonlyMap<bigint, number>): number {
    const of = (progress: Progress) => acknowledged.get(progress.id) ?? 0;
    return jointCommittedIndex(this.#incoming.map(of), this.#outgoing.map(of));
  }

  resetVotes(): void {
    this.#votes.clear();
  }

  /** Counts a vote; a second vote of the same node changes nothing. */
  recordVote(id: bigint, granted: boolean): void {
    if (!this.#votes.has(id)) this.#votes.set(id, granted);
  }

  /** Returns whether a node has voted for this one in the current election. */
  hasGranted(id: bigint): boolean {
    return this.#votes.get(id) === true;
  }

  /** The outcome of the current election. */
  electionResult(): VoteResult {
    return this.#jointResult((progress) => this.#votes.get(progress.id));
  }

  /** True when a quorum was active since the last check. */
  isQuorumActive(): boolean {
    return this.#jointResult((progress) => progress.recentActive) === VoteResult.won;
  }

  #jointResult(vote: (progress: Progress) => boolean | undefined): VoteResult {
    const incoming = majorityResult(this.#incoming, vote);
    return isJoint(this.#confState) ? jointVoteResult(incoming, majorityResult(this.#outgoing, vote)) : incoming;
  }

  /**
   * Creates a new node's progress. It starts as active, or the next quorum check could depose the leader before the
   * node responds.
   */
  #newProgress(id: bigint, lastIndex: number): Progress {
    return new Progress({
      id,
      next: Math.max(lastIndex, 1),
      isLearner: false,
      recentActive: true,
      maxInflightMsgs: this.#limits.maxInflightMsgs,
      maxInflightBytes: this.#limits.maxInflightBytes,
    });
  }
}

function majorityResult(voters: readonly Progress[], vote: (progress: Progress) => boolean | undefined): VoteResult {
  let granted = 0;
  let rejected = 0;
  for (const voter of voters) {
    const cast = vote(voter);
    if (cast === true) granted++;
    else if (cast === false) rejected++;
  }
  return voteResult({ voters: voters.length, granted, rejected });
}

function matches(voters: readonly Progress[], out: number[]): number[] {
  // Setting a length calls into V8's runtime, so skip it in the usual case that it is unchanged.
  if (out.length !== voters.length) out.length = voters.length;
  for (let i = 0; i < voters.length; i++) out[i] = voters[i]!.match;
  return out;
}

function trackedIds(of: ConfState): bigint[] {
  const ids = new Set([...of.voters, ...of.votersOutgoing, ...of.learners]);
  return [...ids].sort((a, b) => (a < b ? -1 : 1));
}

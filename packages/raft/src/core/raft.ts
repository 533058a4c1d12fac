// The state of one node, without logic: the other modules of this folder hold the logic, one concern each.
// Everything here changes synchronously inside one call of RawNode; there is no time, no I/O and no randomness but the
// injected one. Figure 2 of the Raft paper lists most of these fields.

import type { CheckedConfig } from "../config.ts";
import { RaftLog } from "../log/index.ts";
import type { Message } from "../message.ts";
import { ReadOnlyQueue } from "../read-only.ts";
import { ProgressTracker } from "../tracker/index.ts";
import { type HardState, noNode, type ReadState, Role } from "../types.ts";
import type { WitnessState } from "./witness-state.ts";

/** One node's state. Fields are public to the modules of this package, which does not export the class. */
export class Raft {
  readonly id: bigint;
  readonly config: CheckedConfig;
  readonly log: RaftLog;
  readonly tracker: ProgressTracker;

  term = 0;
  /** The node that this one voted for in `term`. */
  vote = noNode;
  leader = noNode;
  role: Role = Role.follower;
  isLearner = false;

  /** Messages that may be sent immediately. */
  messages: Message[] = [];
  /**
   * Messages that acknowledge stored state, such as append and vote responses. They must wait until all earlier writes
   * are durable.
   */
  messagesAfterAppend: Message[] = [];
  readStates: ReadState[] = [];

  /** The target of the leadership transfer in progress, if any. */
  transferee = noNode;
  /**
   * The highest index that may hold an unapplied membership change. No further change may be proposed until it is
   * applied.
   */
  pendingConfIndex = 0;
  /**
   * Estimated size in bytes of this leader's proposals that are not applied yet. The estimate may be too low, but is
   * never too high.
   */
  uncommittedSize = 0;
  readonly readOnly = new ReadOnlyQueue();
  /** Reads that wait until this leader has committed an entry of its own term. */
  pendingReads: Message[] = [];
  /** The witness state, or undefined if the current membership does not use a witness. */
  witness: WitnessState | undefined;

  /** Ticks since the last election timeout, or since this follower last received a message from its leader. */
  electionElapsed = 0;
  /** Ticks since the last heartbeat; leaders only. */
  heartbeatElapsed = 0;
  /** The current randomized election timeout, in ticks. `reset` draws a new one. */
  electionTimeout = 0;

  constructor(config: CheckedConfig) {
    this.id = config.id;
    this.config = config;
    this.log = new RaftLog(config.storage, config.maxCommittedSizePerReady);
    this.tracker = new ProgressTracker(config);
  }

  hardState(): HardState {
    return { term: this.term, vote: this.vote, commit: this.log.committed };
  }

  /** True when this node may stand for election: a voter without a snapshot still to be applied. */
  get promotable(): boolean {
    const self = this.tracker.progress(this.id);
    return self !== undefined && !self.isLearner && this.log.unstable.snapshot === undefined;
  }

  /** Starts a new term, or a new role in the same term, and clears the state of the previous role. */
  reset(term: number): void {
    if (this.term !== term) {
      this.term = term;
      this.vote = noNode;
    }
    this.leader = noNode;
    this.transferee = noNode;
    this.electionElapsed = 0;
    this.heartbeatElapsed = 0;
    const { electionTick, campaignDelayTick, electionJitterTick, random } = this.config;
    this.electionTimeout = electionTick + campaignDelayTick + random.below(electionJitterTick);
    this.tracker.resetVotes();
    const lastIndex = this.log.lastIndex();
    for (const progress of this.tracker.all) {
      progress.reset(lastIndex);
      if (progress.id === this.id) progress.match = lastIndex;
    }
    this.pendingConfIndex = 0;
    this.uncommittedSize = 0;
    this.readOnly.reset();
    this.pendingReads = [];
    this.witness?.reset();
  }
}

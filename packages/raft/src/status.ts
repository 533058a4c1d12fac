// The status of a node, for operators and tests. Each status is a copy, which does not change afterwards.

import type { Raft } from "./core/index.ts";
import type { ProgressState } from "./tracker/index.ts";
import { type ConfState, type HardState, Role, type SoftState } from "./types.ts";

/** The part of the status that is cheap to read. */
export interface BasicStatus extends HardState, SoftState {
  id: bigint;
  applied: number;
  /** The target of the leadership transfer in progress; 0n if there is none. */
  transferee: bigint;
}

/** Progress of one node, as its leader knows it. */
export interface ProgressStatus {
  match: number;
  next: number;
  state: ProgressState;
  isLearner: boolean;
  paused: boolean;
  recentActive: boolean;
  pendingSnapshot: number;
  inflightCount: number;
  inflightFull: boolean;
}

/** The full status of a node. `progress` is sorted by ID, and is empty unless the node is the leader. */
export interface Status extends BasicStatus {
  confState: ConfState;
  progress: Map<bigint, ProgressStatus>;
}

/** Returns the part of the status that is cheap to read. */
export function basicStatusOf(raft: Raft): BasicStatus {
  const { term, vote, commit } = raft.hardState();
  return {
    id: raft.id,
    term,
    vote,
    commit,
    leader: raft.leader,
    role: raft.role,
    applied: raft.log.cursor.applied,
    transferee: raft.transferee,
  };
}

/** Returns a copy of the node's full status. */
export function statusOf(raft: Raft): Status {
  const progress = raft.role === Role.leader ? progressOf(raft) : new Map<bigint, ProgressStatus>();
  return { ...basicStatusOf(raft), confState: copyOf(raft.tracker.confState), progress };
}

function progressOf(raft: Raft): Map<bigint, ProgressStatus> {
  const progress = new Map<bigint, ProgressStatus>();
  for (const of of raft.tracker.all) {
    const { match, next, state, isLearner, paused, recentActive, pendingSnapshot, inflights } = of;
    progress.set(of.id, {
      match,
      next,
      state,
      isLearner,
      paused,
      recentActive,
      pendingSnapshot,
      inflightCount: inflights.count,
      inflightFull: inflights.full,
    });
  }
  return progress;
}

function copyOf({ voters, learners, votersOutgoing, learnersNext, autoLeave }: ConfState): ConfState {
  return {
    voters: [...voters],
    learners: [...learners],
    votersOutgoing: [...votersOutgoing],
    learnersNext: [...learnersNext],
    autoLeave,
  };
}

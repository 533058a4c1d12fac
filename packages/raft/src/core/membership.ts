// Activates a membership when a change is applied, when a snapshot is restored, and at startup (Raft thesis, chapter 4;
// unlike in the thesis, a membership takes effect when it is applied, not when it is appended).

import {
  type ChangeResult,
  type ConfChange,
  type ConfChangeV2,
  changeMembership,
  isJoint,
  restoreMembership,
} from "../conf-change/index.ts";
import { fail } from "../invariant.ts";
import { type ConfState, noNode, Role } from "../types.ts";
import type { Raft } from "./raft.ts";
import { releasePendingReads, respondToConfirmedReads } from "./reads.ts";
import { broadcastAppend, broadcastNewEntries, maybeCommit } from "./replication.ts";
import { becomeFollower } from "./roles.ts";

/**
 * Applies a committed membership change. An invalid change means that the members have diverged, which is fatal. While
 * a snapshot waits to be stored, changes are ignored, because they predate the snapshot, whose membership is already in
 * effect.
 */
export function applyConfChange(raft: Raft, change: ConfChange | ConfChangeV2): ConfState {
  if (raft.log.unstable.snapshot !== undefined) return raft.tracker.confState;
  return install(raft, changeMembership(raft.tracker.confState, change));
}

/** Replaces the current membership with a stored one, such as that of a snapshot. */
export function installConfState(raft: Raft, confState: ConfState): ConfState {
  raft.witness = undefined;
  return install(raft, restoreMembership(confState));
}

function install(raft: Raft, result: ChangeResult): ConfState {
  if (!result.ok) fail(`membership of ${raft.id}: ${result.reason}`);
  const { confState, fresh } = result;
  // If the voters change, stop using the witness until it gets a new epoch: half of the new voters might not overlap a
  // majority of the old voters.
  if (raft.witness !== undefined && !hasSameVoters(raft.tracker.confState, confState)) raft.witness = undefined;
  raft.tracker.install({ confState, fresh, lastIndex: raft.log.lastIndex() });
  const self = raft.tracker.progress(raft.id);
  raft.isLearner = self?.isLearner ?? false;
  if (raft.role !== Role.leader) return confState;
  if (self === undefined || self.isLearner) {
    if (raft.config.stepDownOnRemoval) becomeFollower(raft, raft.term, noNode);
    return confState;
  }
  if (confState.voters.length > 0) continueLeading(raft);
  return confState;
}

function hasSameVoters({ voters }: ConfState, next: ConfState): boolean {
  return !isJoint(next) && voters.length === next.voters.length && voters.every((id, i) => id === next.voters[i]);
}

/**
 * Resumes the leader's work after a membership change: a smaller quorum may commit more entries, and new members get
 * entries at once.
 */
function continueLeading(raft: Raft): void {
  if (maybeCommit(raft)) {
    releasePendingReads(raft);
    broadcastAppend(raft);
  } else broadcastNewEntries(raft);
  respondToConfirmedReads(raft);
  if (raft.transferee !== noNode && !raft.tracker.isVoter(raft.transferee)) raft.transferee = noNode;
}

// Creates a node from the state in its storage.

import type { CheckedConfig } from "../config.ts";
import { fail } from "../invariant.ts";
import { type HardState, isEmptyHardState, noNode } from "../types.ts";
import { installConfState } from "./membership.ts";
import { Raft } from "./raft.ts";
import { becomeFollower } from "./roles.ts";

/** Creates a node that starts as a follower in its stored term. */
export function createRaft(config: CheckedConfig): Raft {
  const { hardState, confState } = config.storage.initialState();
  const raft = new Raft(config);
  installConfState(raft, confState);
  if (!isEmptyHardState(hardState)) loadHardState(raft, hardState);
  if (config.applied > 0) raft.log.appliedTo(config.applied, 0);
  becomeFollower(raft, raft.term, noNode);
  return raft;
}

/**
 * Restores the term, vote and commit index. The stored commit index is not always fsynced, so it may be below the
 * snapshot's index, which then takes precedence.
 */
function loadHardState(raft: Raft, { term, vote, commit }: HardState): void {
  const last = raft.log.lastIndex();
  if (commit > last) fail(`stored commit ${commit} lies beyond the last index ${last}`);
  raft.log.committed = Math.max(raft.log.committed, commit);
  raft.term = term;
  raft.vote = vote;
}

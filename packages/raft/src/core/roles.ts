// Changes of role (Raft paper, figure 4). A new role resets the timers, the votes and the tracked progress of the other
// nodes. Of these, a pre-candidate resets only the votes.

import { fail } from "../invariant.ts";
import { noNode, Role } from "../types.ts";
import { appendOwnEntries, newEntry } from "./append-own-entries.ts";
import type { Raft } from "./raft.ts";

/**
 * Number of ticks for which a candidate waits for a majority before it asks the witness. A pre-candidate waits for half
 * an election timeout instead.
 */
const majorityWaitTicks = 2;

/** Makes this node a follower in `term`. `leader` is `noNode` if the leader of that term is not known yet. */
export function becomeFollower(raft: Raft, term: number, leader: bigint): void {
  raft.reset(term);
  raft.role = Role.follower;
  raft.leader = leader;
  raft.config.logger?.info(`${raft.id} became follower at term ${raft.term}`);
}

/** Becomes a candidate: increments the term, and votes for itself. */
export function becomeCandidate(raft: Raft): void {
  if (raft.role === Role.leader) fail(`leader ${raft.id} cannot become candidate at term ${raft.term}`);
  raft.reset(raft.term + 1);
  raft.role = Role.candidate;
  raft.vote = raft.id;
  if (raft.witness !== undefined) raft.witness.waitTicks = majorityWaitTicks;
  raft.config.logger?.info(`${raft.id} became candidate at term ${raft.term}`);
}

/** Starts a pre-vote; neither term nor vote change. */
export function becomePreCandidate(raft: Raft): void {
  if (raft.role === Role.leader) fail(`leader ${raft.id} cannot become pre-candidate at term ${raft.term}`);
  raft.tracker.resetVotes();
  // Reset the witness state only in the first pre-election. A repeated one keeps the remaining wait and the pending
  // witness request.
  if (raft.witness !== undefined && raft.role !== Role.preCandidate) {
    raft.witness.reset();
    raft.witness.waitTicks = Math.ceil(raft.config.electionTick / 2);
  }
  raft.role = Role.preCandidate;
  raft.leader = noNode;
  raft.config.logger?.info(`${raft.id} became pre-candidate at term ${raft.term}`);
}

/**
 * Becomes the leader and appends an empty entry, which is needed to commit the entries of earlier terms (Raft paper,
 * 5.4.2).
 */
export function becomeLeader(raft: Raft): void {
  const self = raft.tracker.progress(raft.id);
  if (raft.role === Role.follower || self === undefined) fail(`follower ${raft.id} cannot lead term ${raft.term}`);
  raft.reset(raft.term);
  raft.role = Role.leader;
  raft.leader = raft.id;
  if (raft.witness !== undefined) raft.witness.role = "recovering";
  self.becomeReplicate();
  self.recentActive = true;
  // The log may hold an unapplied membership change. It is safe to assume that it does, and cheaper than searching the
  // log.
  raft.pendingConfIndex = raft.log.lastIndex();
  if (!appendOwnEntries(raft, [newEntry()])) fail(`leader ${raft.id} could not append its first entry`);
  raft.config.logger?.info(`${raft.id} became leader at term ${raft.term}`);
}

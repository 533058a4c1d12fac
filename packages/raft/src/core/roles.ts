// Changes of role (Raft paper, figure 4). A new role resets the timers, the votes and the tracked progress of the other
// nodes.

import { fail } from "../invariant.ts";
import { noNode, Role } from "../types.ts";
import { appendOwnEntries, newEntry } from "./append-own-entries.ts";
import type { Raft } from "./raft.ts";

/** Ticks for which a candidate waits for a majority before it asks the witness. A pre-candidate waits for half an election timeout. */
const majorityWaitTicks = 2;

/** Becomes a follower in a term, whose leader may still be unknown. */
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
  // A repeated pre-election continues the wait, and keeps its request to the witness.
  if (raft.witness !== undefined && raft.role !== Role.preCandidate) {
    raft.witness.reset();
    raft.witness.waitTicks = Math.ceil(raft.config.electionTick / 2);
  }
  raft.role = Role.preCandidate;
  raft.leader = noNode;
  raft.config.logger?.info(`${raft.id} became pre-candidate at term ${raft.term}`);
}

/** Becomes the leader and appends an empty entry, which is needed to commit the entries of earlier terms (Raft paper, 5.4.2). */
export function becomeLeader(raft: Raft): void {
  const self = raft.tracker.progress(raft.id);
  if (raft.role === Role.follower || self === undefined) fail(`follower ${raft.id} cannot lead term ${raft.term}`);
  raft.reset(raft.term);
  raft.role = Role.leader;
  raft.leader = raft.id;
  if (raft.witness !== undefined) raft.witness.role = "recovering";
  self.becomeReplicate();
  self.recentActive = true;
  // There may be an unapplied membership change in the log; assuming one is safe, and cheaper than looking for it.
  raft.pendingConfIndex = raft.log.lastIndex();
  if (!appendOwnEntries(raft, [newEntry()])) fail(`leader ${raft.id} could not append its first entry`);
  raft.config.logger?.info(`${raft.id} became leader at term ${raft.term}`);
}

// Sends requests to the witness, and handles its responses (ADR 0030). A candidate with exactly half of the votes asks
// the witness for the tie-breaking vote. A leader that has lost its majority holds the witness, commits with half of
// the voters, and releases the witness when a majority has caught up.
//
// Invariants: a node writes the witness record only when its term and log are durable. A leader treats half of the
// voters as a quorum only between the grant of its vote or hold request and its decision to release. It releases only
// when a majority has every committed entry.

import { fail } from "../invariant.ts";
import { noNode, Role } from "../types.ts";
import { isGranted, type WitnessRecord, type WitnessRequest } from "../witness-record.ts";
import { startCampaign } from "./election.ts";
import { findNextVoters, halfAgreedOn, hasHalves } from "./half-quorum.ts";
import type { Raft } from "./raft.ts";
import { releasePendingReads, respondToConfirmedReads } from "./reads.ts";
import { broadcastAppend, maybeCommit } from "./replication.ts";
import { becomeFollower, becomeLeader } from "./roles.ts";
import { isHalfHealthy, needsHoldForDeparture, observeFollowers } from "./witness-policy.ts";
import { WitnessState } from "./witness-state.ts";

/**
 * Number of ticks for which a majority must be healthy before the leader releases the witness. The heartbeats sent
 * meanwhile carry the commit index, from which a follower learns that the witness epoch has begun.
 */
const releaseTicks = 2;

/** Implements `RawNode.setWitness`, which documents the epoch. */
export function setWitness(raft: Raft, epoch: number): void {
  if (epoch === 0 || !hasHalves(raft)) raft.witness = undefined;
  else if (raft.witness?.epoch !== epoch) {
    raft.witness = new WitnessState(epoch);
    if (raft.role === Role.leader) raft.witness.role = "recovering";
    if (raft.role !== Role.follower) findNextVoters(raft);
  }
}

/** Advances the witness state by one tick, and sends any request that is due. */
export function tickWitness(raft: Raft, witness: WitnessState): void {
  if (witness.waitTicks > 0) witness.waitTicks--;
  if (raft.role === Role.leader) tickLeader(raft, witness);
  else if (raft.role !== Role.follower) seekCastingVote(raft);
}

/** Asks the witness to break the tie in an undecided election, once half of the voters have voted for this node. */
export function seekCastingVote(raft: Raft): void {
  const { witness, tracker } = raft;
  // The node's own vote is counted once it is durable.
  if (witness === undefined || halfAgreedOn(raft, ({ id }) => Number(tracker.hasGranted(id))) === 0) return;
  if (witness.isPreVoteGranted) {
    startCampaign(raft, "election");
    // The other half did not respond to the pre-vote, so there is no point in waiting for its votes.
    witness.waitTicks = 0;
  } else if (witness.awaited === undefined && witness.waitTicks === 0) {
    request(raft, witness, raft.role === Role.preCandidate ? "preVote" : "vote");
  }
}

/**
 * Handles the outcome of a witness request. `record` is what the witness stores afterwards, or undefined if that is
 * unknown.
 */
export function takeWitnessResponse(raft: Raft, sent: WitnessRequest, record: WitnessRecord | undefined): void {
  const { witness } = raft;
  if (witness === undefined || witness.awaited !== sent) return;
  witness.awaited = undefined;
  if (record !== undefined && isGranted(record, sent)) takeGrant(raft, witness, sent);
  else if (record !== undefined && (sent.type === "hold" || blocksRelease(record, sent))) {
    raft.config.logger?.warn(`${raft.id} stepped down at term ${raft.term}: the witness is at term ${record.term}`);
    becomeFollower(raft, raft.term, noNode);
  } else if (sent.type === "vote") {
    // A candidate asks the witness only once per term. It cannot campaign while it waits for the witness, so endless
    // retries could keep it from ever asking the voters again.
    witness.waitTicks = Number.POSITIVE_INFINITY;
  } else witness.waitTicks = Math.ceil(raft.config.electionTick / 2);
}

/**
 * Returns whether a `release` request can never succeed, because another node has written the witness record in the
 * request's term or later. Only a leader of a new term can then release the witness.
 */
function blocksRelease(record: WitnessRecord, { type, from, epoch, term }: WitnessRequest): boolean {
  return type === "release" && record.epoch === epoch && record.term >= term && record.writer !== from;
}

/** Removes the extra quorum requirement of an unapplied membership change. Call it when that change is applied. */
export function takeAppliedChange(raft: Raft): void {
  if (raft.role !== Role.leader) return;
  findNextVoters(raft);
  useHalf(raft);
}

/**
 * Commits the entries and confirms the reads that were waiting for more acknowledgements. Call it when the required
 * quorum has shrunk.
 */
function useHalf(raft: Raft): void {
  if (maybeCommit(raft)) broadcastAppend(raft);
  releasePendingReads(raft);
  respondToConfirmedReads(raft);
}

function takeGrant(raft: Raft, witness: WitnessState, { type, supporters }: WitnessRequest): void {
  switch (type) {
    case "preVote":
      witness.isPreVoteGranted = true;
      seekCastingVote(raft);
      break;
    case "vote":
      if (raft.role !== Role.candidate) fail(`${raft.role} ${raft.id} awaited the witness's vote`);
      becomeLeader(raft);
      // Mark the other voters as silent. Otherwise the new leader would accept a membership change that needs a healthy
      // majority.
      for (const voter of raft.tracker.voters())
        if (!supporters.includes(voter.id)) voter.silentTicks = raft.config.electionTick;
      witness.role = "holding";
      broadcastAppend(raft);
      break;
    case "hold":
      witness.role = "holding";
      witness.stalledTicks = 0;
      useHalf(raft);
      break;
    case "release":
      witness.role = "released";
      break;
  }
}

function tickLeader(raft: Raft, witness: WitnessState): void {
  const { log, tracker, config } = raft;
  observeFollowers(raft, witness);
  if (witness.role === "holding" && witness.healthyTicks >= config.electionTick) witness.role = "recovering";
  // Send no witness request until an entry of this term is durable here, so that the holder cannot lose its log.
  if (witness.waitTicks > 0 || !log.matchesTerm(tracker.progress(raft.id)?.match ?? 0, raft.term)) return;
  if (witness.stalledTicks > 0 || needsHoldForDeparture(raft, witness)) {
    if (witness.awaited?.type === "hold" || !isHalfHealthy(raft, witness)) return;
    witness.role = "recovering";
    request(raft, witness, "hold");
  } else if (witness.role === "recovering" && witness.awaited === undefined && witness.healthyTicks >= releaseTicks) {
    // Until it has committed in its own term, a leader may not know every entry that was committed with the witness.
    const isOnMajority = log.matchesTerm(log.committed, raft.term) && tracker.committedIndex() >= log.committed;
    if (isOnMajority) request(raft, witness, "release");
  }
}

function request(raft: Raft, witness: WitnessState, type: WitnessRequest["type"]): void {
  const { id: from, tracker } = raft;
  const term = type === "preVote" ? raft.term + 1 : raft.term;
  const supporters = tracker.confState.voters.filter((id) => tracker.hasGranted(id));
  witness.awaited = { type, from, epoch: witness.epoch, term, sequence: ++witness.sequence, supporters };
  witness.unsent = witness.awaited;
}

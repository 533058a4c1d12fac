// A candidate or pre-candidate: counts votes, and steps down if its term already has a leader.

import { type Message, MessageType } from "../message.ts";
import { VoteResult } from "../quorum/index.ts";
import { noNode, Role } from "../types.ts";
import { startCampaign } from "./election.ts";
import { takeFromLeader } from "./follower.ts";
import type { Raft } from "./raft.ts";
import { broadcastAppend } from "./replication.ts";
import { becomeFollower, becomeLeader } from "./roles.ts";
import type { StepOutcome } from "./step-outcome.ts";
import { seekCastingVote } from "./witness.ts";

/**
 * Handles a message on a candidate or pre-candidate. The message has this node's current term or no term, or it is a
 * vote for the term that this node requests.
 */
export function stepCandidate(raft: Raft, message: Message): StepOutcome {
  switch (message.type) {
    case MessageType.prop:
      return "dropped";
    case MessageType.app:
    case MessageType.heartbeat:
    case MessageType.snap:
      becomeFollower(raft, message.term, message.from);
      takeFromLeader(raft, message);
      break;
    case MessageType.voteResp:
      if (raft.role === Role.candidate) takeVote(raft, message);
      break;
    case MessageType.preVoteResp:
      // Count the response only as a pre-candidate: a candidate may still receive late votes for the pre-election that
      // it has already won.
      if (raft.role === Role.preCandidate) takeVote(raft, message);
      break;
    default:
      break;
  }
  return "ok";
}

function takeVote(raft: Raft, message: Message): void {
  raft.tracker.recordVote(message.from, !message.reject);
  const result = raft.tracker.electionResult();
  if (result === VoteResult.lost) {
    // Become a follower in this node's own term. A pre-vote response carries the requested term instead, which this
    // node has not entered yet.
    becomeFollower(raft, raft.term, noNode);
  } else if (result === VoteResult.won && raft.role === Role.preCandidate) {
    startCampaign(raft, "election");
  } else if (result === VoteResult.won) {
    if (!isTermDurable(raft)) return;
    becomeLeader(raft);
    broadcastAppend(raft);
  } else seekCastingVote(raft);
}

/**
 * Returns whether a candidate that has won would remember its term after a power failure. If not, it could win that
 * term again, and append other entries under the same term and index. With asynchronous writes, vote requests leave
 * before the fsync, and only the candidate's own vote proves that it has finished.
 */
function isTermDurable({ config, tracker, id }: Raft): boolean {
  return !config.asyncStorageWrites || tracker.hasGranted(id);
}

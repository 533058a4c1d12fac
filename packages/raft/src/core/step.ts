// The entry point for messages: compares terms (Raft paper, 5.1), then dispatches by role.

import { LogMismatchError } from "../invariant.ts";
import { type Message, MessageType, newMessage } from "../message.ts";
import { noNode, Role } from "../types.ts";
import { takeAppendDone, takeApplyDone, takeSnapshotDone } from "./applied.ts";
import { stepCandidate } from "./candidate.ts";
import { hup, isInLease, takeVoteRequest, timeoutCampaign } from "./election.ts";
import { stepFollower } from "./follower.ts";
import { stepLeader } from "./leader.ts";
import { send } from "./outbox.ts";
import type { Raft } from "./raft.ts";
import { becomeFollower } from "./roles.ts";
import type { StepOutcome } from "./step-outcome.ts";

/** Handles one message from any sender. Term 0 stands for requests that belong to no term. */
export function step(raft: Raft, message: Message): StepOutcome {
  if (message.term > raft.term) {
    if (isVoteRequest(message) && isInLease(raft, message)) return "ok";
    takeHigherTerm(raft, message);
  } else if (message.term !== 0 && message.term < raft.term) {
    takeLowerTerm(raft, message);
    return "ok";
  } else if (isFromSecondLeader(raft, message)) {
    takeSecondLeader(raft, message);
    return "ok";
  }
  switch (message.type) {
    case MessageType.hup:
      hup(raft, timeoutCampaign(raft));
      return "ok";
    case MessageType.vote:
    case MessageType.preVote:
      if (message.term !== 0) takeVoteRequest(raft, message);
      return "ok";
    case MessageType.storageAppendResp:
      takeAppendDone(raft, message);
      return "ok";
    case MessageType.storageApplyResp:
      takeApplyDone(raft, message);
      return "ok";
    default:
      return stepRole(raft, message);
  }
}

function stepRole(raft: Raft, message: Message): StepOutcome {
  switch (raft.role) {
    case Role.leader:
      return stepLeader(raft, message);
    case Role.follower:
      return stepFollower(raft, message);
    case Role.candidate:
    case Role.preCandidate:
      return stepCandidate(raft, message);
  }
}

function isVoteRequest({ type }: Message): boolean {
  return type === MessageType.vote || type === MessageType.preVote;
}

function isFromSecondLeader({ leader, term }: Raft, message: Message): boolean {
  if (message.from === leader || leader === noNode || message.term !== term) return false;

  const { type } = message;
  return type === MessageType.app || type === MessageType.heartbeat || type === MessageType.snap;
}

/**
 * Handles a message from a second leader in the same term, which exists only if a voter forgot its vote or the witness
 * was copied. The two leaders' entries cannot be distinguished by term and index, so the leader with the higher ID and
 * its followers throw.
 */
function takeSecondLeader({ leader, term }: Raft, { from }: Message): void {
  if (from > leader) return;

  throw new LogMismatchError(
    "diverged",
    `term ${term} has two leaders, ${leader.toString(16)} and ${from.toString(16)}`,
  );
}

/**
 * Steps down to follower in the message's higher term. Pre-vote requests and granted pre-votes are exempt, because they
 * carry a future term that no node has entered yet.
 */
function takeHigherTerm(raft: Raft, message: Message): void {
  switch (message.type) {
    case MessageType.preVote:
      return;
    case MessageType.preVoteResp:
      // A granted pre-vote carries the requested term; only a rejection carries the sender's own term.
      if (message.reject) becomeFollower(raft, message.term, noNode);
      return;
    case MessageType.app:
    case MessageType.heartbeat:
    case MessageType.snap:
      becomeFollower(raft, message.term, message.from);
      return;
    default:
      becomeFollower(raft, message.term, noNode);
  }
}

function takeLowerTerm(raft: Raft, message: Message): void {
  const { type, from } = message;
  const { checkQuorum, preVote } = raft.config;
  if ((checkQuorum || preVote) && (type === MessageType.heartbeat || type === MessageType.app)) {
    // This node raised its term while it was cut off, and its vote requests are being ignored. Its only way to rejoin
    // is to send its term to the leader, which then steps down.
    send(raft, newMessage(MessageType.appResp, from));
  } else if (type === MessageType.preVote) {
    // Ignoring the pre-vote could deadlock the election if a candidate has a higher term but a shorter log.
    const refusal = newMessage(MessageType.preVoteResp, from);
    refusal.term = raft.term;
    refusal.reject = true;
    send(raft, refusal);
  } else if (type === MessageType.storageAppendResp) {
    // Ignore the entries of a response from an earlier term, because they may have been replaced while the write was in
    // flight. A later response covers them.
    takeSnapshotDone(raft, message);
  }
}

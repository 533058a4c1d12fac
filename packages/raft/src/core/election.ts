// Elections: campaigning and voting (Raft paper, 5.2 and 5.4.1; pre-vote: thesis, 9.6; transfers: thesis, 3.10).

import { type Message, MessageType, newMessage } from "../message.ts";
import type { Progress } from "../tracker/index.ts";
import { EntryType, noBytes, noNode, Role } from "../types.ts";
import { findNextVoters } from "./half-quorum.ts";
import { send } from "./outbox.ts";
import type { Raft } from "./raft.ts";
import { becomeCandidate, becomePreCandidate } from "./roles.ts";

/** The kind of election that a node starts. */
export type Campaign = "pre-election" | "election" | "transfer";

/**
 * The `context` of vote requests in a leadership transfer, as in etcd. A follower may grant them even while its leader
 * is active.
 */
const transferContext = new TextEncoder().encode("CampaignTransfer");

/** Starts an election if this node is eligible. */
export function hup(raft: Raft, campaign: Campaign): void {
  // Do not campaign again while the witness's vote is pending. The vote may take longer than an election timeout, but
  // the application applies its own timeout to it.
  if (raft.role === Role.leader || raft.witness?.awaited?.type === "vote") return;
  if (!raft.promotable) {
    raft.config.logger?.warn(`${raft.id} is unpromotable and can not campaign`);
    return;
  }
  if (hasUnappliedConfChange(raft)) {
    raft.config.logger?.warn(`${raft.id} cannot campaign at term ${raft.term}: a membership change is not applied yet`);
    return;
  }
  startCampaign(raft, campaign);
}

/** Returns the kind of campaign that an election timeout starts. */
export function timeoutCampaign(raft: Raft): Campaign {
  return raft.config.preVote ? "pre-election" : "election";
}

/** Requests the vote of every voter, including this node, whose own vote counts once it is durable. */
export function startCampaign(raft: Raft, campaign: Campaign): void {
  const pre = campaign === "pre-election";
  if (pre) becomePreCandidate(raft);
  else becomeCandidate(raft);
  const term = pre ? raft.term + 1 : raft.term;
  const index = raft.log.lastIndex();
  const logTerm = raft.log.lastTerm();
  findNextVoters(raft);
  for (const { id } of electorate(raft)) {
    if (id === raft.id) {
      const own = newMessage(pre ? MessageType.preVoteResp : MessageType.voteResp, id);
      own.term = term;
      send(raft, own);
      continue;
    }
    const request = newMessage(pre ? MessageType.preVote : MessageType.vote, id);
    request.term = term;
    request.index = index;
    request.logTerm = logTerm;
    request.context = campaign === "transfer" ? transferContext : noBytes;
    send(raft, request);
  }
}

/**
 * Returns the voters, plus any learner whose promotion is in the log: winning with the witness also needs a majority of
 * `nextVoters`.
 */
function electorate({ tracker, witness }: Raft): Progress[] {
  const next = witness?.nextVoters;
  return typeof next === "object"
    ? tracker.all.filter(({ id, isLearner }) => !isLearner || next.includes(id))
    : tracker.voters();
}

/** Whether a committed membership change is unapplied. It may remove this node or change the majority. */
function hasUnappliedConfChange(raft: Raft): boolean {
  const { log } = raft;
  const end = log.committed + 1;
  for (let at = log.cursor.applied + 1; at < end; ) {
    // Read the entries in pages, because there may be many. A page has at least one entry.
    const page = log.slice(at, end, log.cursor.limitBytes);
    if (typeof page === "string" || page.length === 0) return true;
    for (const entry of page) if (entry.type !== EntryType.normal) return true;
    at += page.length;
  }
  return false;
}

/**
 * True when a vote request of a higher term must be ignored, because the leader was active within an election timeout.
 */
export function isInLease(raft: Raft, request: Message): boolean {
  if (!raft.config.checkQuorum || raft.leader === noNode) return false;
  return raft.electionElapsed < raft.config.electionTick && !isTransfer(request);
}

/**
 * Handles a vote request. A learner votes too: it may have been promoted without knowing it, and its vote may be
 * needed. The response carries the requested term, because a pre-candidate requests a term that no node has entered
 * yet.
 */
export function takeVoteRequest(raft: Raft, request: Message): void {
  const pre = request.type === MessageType.preVote;
  const mayVote =
    raft.vote === request.from || (raft.vote === noNode && raft.leader === noNode) || (pre && request.term > raft.term);
  const granted = mayVote && raft.log.isUpToDate({ index: request.index, term: request.logTerm });
  const answer = newMessage(pre ? MessageType.preVoteResp : MessageType.voteResp, request.from);
  answer.term = granted ? request.term : raft.term;
  answer.reject = !granted;
  if (granted && raft.config.reportsLogWithVotes) answer.index = raft.log.lastIndex() + 1;
  send(raft, answer);
  if (granted && !pre) {
    raft.electionElapsed = 0;
    raft.vote = request.from;
  }
}

function isTransfer({ context }: Message): boolean {
  return context.length === transferContext.length && context.every((byte, i) => byte === transferContext[i]);
}

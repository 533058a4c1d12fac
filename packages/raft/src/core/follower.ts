// The follower role: handles the leader's entries, heartbeats and snapshots, and forwards client requests to it.

import { ReadOnlyOption } from "../config.ts";
import { type Message, MessageType, newMessage, readdressed } from "../message.ts";
import { type ConfState, noNode, type Snapshot } from "../types.ts";
import { hup } from "./election.ts";
import { installConfState } from "./membership.ts";
import { forward, send } from "./outbox.ts";
import type { Raft } from "./raft.ts";
import { handleReadIndexResponse } from "./reads.ts";
import type { StepOutcome } from "./step-outcome.ts";

/** Handles a message on a follower. The message has either this node's current term or no term. */
export function stepFollower(raft: Raft, message: Message): StepOutcome {
  switch (message.type) {
    case MessageType.app:
    case MessageType.heartbeat:
    case MessageType.snap:
      raft.electionElapsed = 0;
      raft.leader = message.from;
      takeFromLeader(raft, message);
      break;
    case MessageType.prop:
      if (raft.leader === noNode || raft.config.disableProposalForwarding) return "dropped";
      forward(raft, message);
      break;
    case MessageType.transferLeader:
      if (raft.leader !== noNode) forward(raft, message);
      break;
    case MessageType.readIndex:
      if (raft.leader !== noNode) forward(raft, withOwnTerm(raft, message));
      break;
    case MessageType.readIndexResp:
      handleReadIndexResponse(raft, message);
      break;
    case MessageType.timeoutNow:
      // A campaign for a leadership transfer skips the pre-vote, because the leader itself requested it.
      hup(raft, "transfer");
      break;
    case MessageType.forgetLeader:
      // Ignore the request if reads are lease-based: forgetting the leader could elect a new one while the old one
      // still serves reads.
      if (raft.config.readOnlyOption !== ReadOnlyOption.leaseBased) raft.leader = noNode;
      break;
    default:
      break;
  }
  return "ok";
}

/**
 * Returns a local read request with this node's term added in `logTerm`, which reads do not otherwise use. A read from
 * another node is returned unchanged.
 */
function withOwnTerm(raft: Raft, message: Message): Message {
  if (!raft.config.forwardsTermWithReads || message.from !== noNode) return message;
  const request = readdressed(message, message.to);
  request.logTerm = raft.term;
  return request;
}

/** Handles an append, a heartbeat or a snapshot of the leader that this node follows. */
export function takeFromLeader(raft: Raft, message: Message): void {
  if (message.type === MessageType.app) takeAppend(raft, message);
  else if (message.type === MessageType.heartbeat) takeHeartbeat(raft, message);
  else takeSnapshot(raft, message);
}

function takeHeartbeat(raft: Raft, message: Message): void {
  raft.log.commitTo(message.commit);
  const response = newMessage(MessageType.heartbeatResp, message.from);
  response.context = message.context;
  send(raft, response);
}

function takeAppend(raft: Raft, message: Message): void {
  requireCommittedEntries(raft, message);
  if (message.index < raft.log.committed) {
    acknowledge(raft, message.from, raft.log.committed);
    return;
  }
  const { index: prevIndex, logTerm: prevTerm, entries, commit } = message;
  const last = raft.log.maybeAppend({ prevIndex, prevTerm, entries, commit });
  if (last === undefined) rejectAppend(raft, message);
  else acknowledge(raft, message.from, last);
}

/**
 * Throws if an append contradicts committed entries. Such an append means that a voter has lost its log, and
 * acknowledging it would hide that loss.
 */
function requireCommittedEntries({ log }: Raft, { index, logTerm, entries }: Message): void {
  if (index > log.committed) return;

  // Logs that agree at one position also agree before it, so it is enough to check the message's last position that
  // this node has committed.
  const count = Math.min(entries.length, log.committed - index);
  log.requireAgreement(entries[count - 1] ?? { index, term: logTerm });
}

function acknowledge(raft: Raft, to: bigint, index: number): void {
  const response = newMessage(MessageType.appResp, to);
  response.index = index;
  send(raft, response);
}

/**
 * Rejects an append, with a hint of where the logs may still match: the last local entry whose term is at most the
 * append's `logTerm`. Local entries with a higher term are uncommitted and cannot match, so skipping them saves the
 * leader one probe each.
 */
function rejectAppend(raft: Raft, message: Message): void {
  const from = Math.min(message.index, raft.log.lastIndex());
  const hint = raft.log.findConflict(from, message.logTerm);
  const response = newMessage(MessageType.appResp, message.from);
  response.index = message.index;
  response.reject = true;
  response.rejectHint = hint.index;
  response.logTerm = hint.term;
  send(raft, response);
}

function takeSnapshot(raft: Raft, message: Message): void {
  const { snapshot } = message;
  const restored = snapshot !== undefined && restore(raft, snapshot);
  acknowledge(raft, message.from, restored ? raft.log.lastIndex() : raft.log.committed);
}

/**
 * Restores from a snapshot. Returns false if the log already covers the snapshot, or if its membership excludes this
 * node.
 */
function restore(raft: Raft, snapshot: Snapshot): boolean {
  const { index, term, confState } = snapshot.metadata;
  raft.log.requireAgreement({ index, term });
  if (index <= raft.log.committed) return false;
  if (!isMember(raft.id, confState)) {
    raft.config.logger?.warn(`${raft.id} was sent a snapshot at ${index} whose membership does not include it`);
    return false;
  }
  if (raft.log.matchesTerm(index, term)) {
    // The log already has every entry up to the snapshot. This node only had not learned that they are committed.
    raft.log.commitTo(index);
    return false;
  }
  raft.log.restore(snapshot);
  installConfState(raft, confState);
  raft.config.logger?.info(`${raft.id} restored snapshot at index ${index}, term ${term}`);
  return true;
}

function isMember(id: bigint, { voters, learners, votersOutgoing }: ConfState): boolean {
  return voters.includes(id) || learners.includes(id) || votersOutgoing.includes(id);
}

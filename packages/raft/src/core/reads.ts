// Linearizable reads (Raft thesis, section 6.4). A leader responds with its commit index once it is sure that it is
// still the leader. With the "safe" option, a round of heartbeats confirms that. With "lease-based", it relies on
// `checkQuorum`, which keeps other nodes from being elected in the meantime.

import { ReadOnlyOption } from "../config.ts";
import { type Message, MessageType, newMessage } from "../message.ts";
import { maxUnconfirmedReads } from "../read-only.ts";
import { noNode } from "../types.ts";
import { halfAgreedOn, quorumAgreedOn } from "./half-quorum.ts";
import { send } from "./outbox.ts";
import type { Raft } from "./raft.ts";
import { broadcastHeartbeat } from "./replication.ts";

/**
 * Handles a read on the leader. The read is queued until the leader has committed an entry of its term, because until
 * then the leader may not know the latest commit index. This applies even to a single voter, whose commit index on disk
 * may be older than what it applied before a restart.
 */
export function takeRead(raft: Raft, request: Message): void {
  if (request.entries.length !== 1) return;
  if (hasCommittedInTerm(raft)) confirmLeadership(raft, request);
  else if (raft.pendingReads.length < maxUnconfirmedReads) raft.pendingReads.push(request);
}

/** Resumes the reads that waited for the first commit of the term. */
export function releasePendingReads(raft: Raft): void {
  if (raft.pendingReads.length === 0 || !hasCommittedInTerm(raft)) return;
  const requests = raft.pendingReads;
  raft.pendingReads = [];
  for (const request of requests) confirmLeadership(raft, request);
}

/** Responds to the reads that a quorum has confirmed so far. */
export function respondToConfirmedReads(raft: Raft): void {
  const confirmed = raft.readOnly.confirm(quorumAgreedOn(raft, raft.readOnly.acks));
  for (const { request, index } of confirmed) respondToRead(raft, request, index);
}

/** Handles the leader's response on the node that requested the read. */
export function handleReadIndexResponse(raft: Raft, answer: Message): void {
  if (answer.entries.length !== 1) return;
  raft.readStates.push({ index: answer.index, context: answer.entries[0]!.data });
}

function confirmLeadership(raft: Raft, request: Message): void {
  if (
    raft.config.readOnlyOption === ReadOnlyOption.leaseBased ||
    isOnlyVoter(raft) ||
    isHalfAlone(raft) ||
    isProvenByRequest(raft, request)
  ) {
    respondToRead(raft, request, raft.log.committed);
    return;
  }
  if (!raft.readOnly.add({ request, index: raft.log.committed })) return;
  raft.readOnly.acknowledge(raft.id, raft.readOnly.heartbeatContext());
  broadcastHeartbeat(raft);
}

function respondToRead(raft: Raft, request: Message, index: number): void {
  if (request.from === noNode || request.from === raft.id) {
    raft.readStates.push({ index, context: request.entries[0]!.data });
    return;
  }
  const answer = newMessage(MessageType.readIndexResp, request.from);
  answer.index = index;
  answer.entries = request.entries;
  send(raft, answer);
}

/**
 * Returns whether the follower that requested a read and this leader form a quorum, which confirms the read without
 * heartbeats. The follower was in this leader's term when it sent the read, so neither node had voted in a later term,
 * and no other leader can have been elected without them. Every entry committed by then is therefore committed here.
 * This holds only for this read, not for later ones.
 */
function isProvenByRequest(raft: Raft, { from, logTerm }: Message): boolean {
  if (logTerm !== raft.term) return false;
  return quorumAgreedOn(raft, new Map<bigint, number>().set(raft.id, 1).set(from, 1)) === 1;
}

/**
 * Whether this node is the only voter. `isSingleton` alone does not show that: on a removed leader, the one voter is
 * another node.
 */
function isOnlyVoter({ tracker, id }: Raft): boolean {
  return tracker.isSingleton && tracker.isVoter(id);
}

/**
 * Returns whether this node alone is a quorum, which is the case when it is one of two voters and holds the witness.
 * The other voter then cannot win an election without this node's vote.
 */
function isHalfAlone(raft: Raft): boolean {
  return raft.witness?.role === "holding" && halfAgreedOn(raft, ({ id }) => Number(id === raft.id)) === 1;
}

function hasCommittedInTerm(raft: Raft): boolean {
  return raft.log.matchesTerm(raft.log.committed, raft.term);
}

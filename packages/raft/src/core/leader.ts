// The leader role: handles proposals and reads, and tracks the followers' progress from their responses.

import { type Message, MessageType } from "../message.ts";
import { type Progress, ProgressState } from "../tracker/index.ts";
import { type Entry, noNode } from "../types.ts";
import { newEntry } from "./append-own-entries.ts";
import { handleAppendResponse } from "./append-response.ts";
import { proposeOnLeader } from "./proposals.ts";
import type { Raft } from "./raft.ts";
import { respondToConfirmedReads, takeRead } from "./reads.ts";
import { sendAppend } from "./replication.ts";
import { becomeFollower } from "./roles.ts";
import type { StepOutcome } from "./step-outcome.ts";
import { takeTransfer } from "./transfer.ts";
import { leadsWithHalf } from "./witness-policy.ts";

/** Handles a message on the leader. The message has either this node's current term or no term. */
export function stepLeader(raft: Raft, message: Message): StepOutcome {
  if (message.type === MessageType.prop) {
    // Copy the entries: those in the message belong to the sender, and appending sets their term and index.
    const entries: Entry[] = [];
    for (const { type, data } of message.entries) entries.push(newEntry(type, data));
    return proposeOnLeader(raft, entries) === "accepted" ? "ok" : "dropped";
  }
  if (message.type === MessageType.readIndex) takeRead(raft, message);
  else {
    const from = raft.tracker.progress(message.from);
    if (from !== undefined) stepFromMember(raft, from, message);
  }
  return "ok";
}

function stepFromMember(raft: Raft, from: Progress, message: Message): void {
  switch (message.type) {
    case MessageType.appResp:
      handleAppendResponse(raft, from, message);
      break;
    case MessageType.heartbeatResp:
      handleHeartbeatResponse(raft, from, message);
      break;
    case MessageType.transferLeader:
      takeTransfer(raft, from);
      break;
    default:
      break;
  }
}

/** Handles a heartbeat response. It proves that the follower is reachable, so paused replication resumes. */
function handleHeartbeatResponse(raft: Raft, from: Progress, message: Message): void {
  from.recentActive = true;
  from.silentTicks = 0;
  from.appendsPaused = false;
  // Send even an empty append to a follower in the probe state, which it leaves only by responding to an append.
  if (from.match < raft.log.lastIndex() || from.state === ProgressState.probe) sendAppend(raft, from);
  if (message.context.length === 0) return;
  raft.readOnly.acknowledge(from.id, message.context);
  respondToConfirmedReads(raft);
}

/** Steps down unless a quorum was active since the last check. */
export function checkQuorum(raft: Raft): void {
  if (!raft.tracker.isQuorumActive() && !leadsWithHalf(raft)) {
    raft.config.logger?.warn(`${raft.id} stepped down at term ${raft.term}: the quorum is not active`);
    becomeFollower(raft, raft.term, noNode);
  }
  for (const progress of raft.tracker.all) if (progress.id !== raft.id) progress.recentActive = false;
}

/** Handles the transport's report that messages to a node are being lost. */
export function takeUnreachable(from: Progress): void {
  if (from.state === ProgressState.replicate) from.becomeProbe();
}

/** Handles the transport's report on the result of a snapshot transfer. */
export function takeSnapshotStatus(from: Progress, ok: boolean): void {
  if (from.state !== ProgressState.snapshot) return;
  // After a failed transfer, the snapshot's index must not be used as the point to resume from.
  if (!ok) from.pendingSnapshot = 0;
  from.becomeProbe();
  // Whether or not the snapshot arrived, wait for the follower's next append or heartbeat response.
  from.appendsPaused = true;
}

// Replication by the leader: it sends entries, heartbeats, and snapshots to followers that need compacted entries (Raft
// paper, 5.2, 5.3, 7). `maybeCommit` advances the commit index, which the next messages announce.

import { fittingEnd, payloadsSize } from "../codec/index.ts";
import { fail } from "../invariant.ts";
import { MessageType, newMessage } from "../message.ts";
import { type Progress, ProgressState } from "../tracker/index.ts";
import { type Entry, Role } from "../types.ts";
import { halfAgreedOn } from "./half-quorum.ts";
import { send } from "./outbox.ts";
import type { Raft } from "./raft.ts";

/** Maximum appends in flight to a follower that gets compacted entries. They take memory that the log does not. */
const earlierInflightsMax = 16;

/**
 * Sends a follower its missing entries and the commit index. Returns false if nothing was sent, for example while it is
 * paused.
 */
export function sendAppend(raft: Raft, to: Progress): boolean {
  return sendAppendIf(raft, to, true);
}

/** Like `sendAppend`, but sends nothing when there are no entries to send. */
function sendNewEntries(raft: Raft, to: Progress): boolean {
  return sendAppendIf(raft, to, false);
}

function sendAppendIf(raft: Raft, to: Progress, evenEmpty: boolean): boolean {
  if (to.paused) return false;
  const prevTerm = raft.log.term(to.next - 1);
  if (typeof prevTerm === "string") return sendCompacted(raft, to, evenEmpty);
  const entries = nextEntries(raft, to);
  if (entries === undefined) return evenEmpty && sendSnapshot(raft, to);
  if (entries.length === 0 && !evenEmpty) return false;
  sendEntries(raft, to, prevTerm, entries);
  return true;
}

function sendEntries(raft: Raft, to: Progress, prevTerm: number, entries: Entry[]): void {
  const message = newMessage(MessageType.app, to.id);
  message.index = to.next - 1;
  message.logTerm = prevTerm;
  message.entries = entries;
  message.commit = raft.log.released;
  send(raft, message);
  to.sentEntries(entries.length, payloadsSize(entries));
  to.sentCommit = raft.log.released;
}

/** Sends a follower that needs compacted entries those of the earlier log, or else a snapshot. */
function sendCompacted(raft: Raft, to: Progress, evenEmpty: boolean): boolean {
  const { earlierLog, maxSizePerMsg } = raft.config;
  if (earlierLog === undefined) return sendSnapshot(raft, to);

  const isFull = to.inflights.full || to.inflights.count >= earlierInflightsMax;
  if (!to.recentActive || (isFull && !evenEmpty)) return false;

  const isProbing = to.state === ProgressState.probe;
  const found = earlierLog.read({ to: to.id, next: to.next, match: to.match, isProbing });
  if (found === "pending") return false;
  if (found === "compacted") return sendSnapshot(raft, to);

  const { prevTerm, entries, from } = found;
  if (entries[from]?.index !== to.next) fail(`the earlier log did not return entry ${to.next}`);
  const end = isFull ? from : fittingEnd({ entries, from, to: entries.length }, maxSizePerMsg);
  sendEntries(raft, to, prevTerm, entries.slice(from, end));
  if (isFull) to.appendsPaused = true;
  return true;
}

/** Sends all that flow control allows. The loop ends, because each message advances `next` or pauses the follower. */
export function resumeAppends(raft: Raft, to: Progress): void {
  while (sendNewEntries(raft, to));
}

/**
 * Returns the entries to send next: none while the inflight window is full, undefined when they are compacted. An
 * append without entries is sent even if the window is full, so that replication resumes if every message in flight was
 * lost.
 */
function nextEntries(raft: Raft, to: Progress): Entry[] | undefined {
  if (to.state === ProgressState.replicate && to.inflights.full) return [];
  const entries = raft.log.entriesFrom(to.next, raft.config.maxSizePerMsg);
  return typeof entries === "string" ? undefined : entries;
}

function sendSnapshot(raft: Raft, to: Progress): boolean {
  // Do not send a snapshot to a node that may be down, because snapshots are expensive.
  if (!to.recentActive) return false;
  const snapshot = raft.log.snapshot();
  if (snapshot === "snapshot-temporarily-unavailable") return false;
  if (typeof snapshot === "string") fail(`snapshot for ${to.id} is ${snapshot}`);
  if (snapshot.metadata.index === 0) fail(`snapshot for ${to.id} is empty`);
  to.becomeSnapshot(snapshot.metadata.index);
  const message = newMessage(MessageType.snap, to.id);
  message.snapshot = snapshot;
  send(raft, message);
  raft.config.logger?.debug(`${raft.id} sent snapshot ${snapshot.metadata.index} to ${to.id}`);
  return true;
}

/** Sends every other node its missing entries and the commit index. */
export function broadcastAppend(raft: Raft): void {
  for (const progress of raft.tracker.all) if (progress.id !== raft.id) sendAppend(raft, progress);
}

/** Sends every other node its missing entries, if it has any. */
export function broadcastNewEntries(raft: Raft): void {
  for (const progress of raft.tracker.all) if (progress.id !== raft.id) sendNewEntries(raft, progress);
}

/** Sends a heartbeat to every other node, with a context to echo if reads are waiting for confirmation. */
export function broadcastHeartbeat(raft: Raft): void {
  const context = raft.readOnly.heartbeatContext();
  for (const progress of raft.tracker.all) if (progress.id !== raft.id) sendHeartbeat(raft, progress, context);
}

/**
 * Sends a heartbeat. Its commit index is capped at the follower's match index, because the logs may differ beyond it.
 */
function sendHeartbeat(raft: Raft, to: Progress, context: Uint8Array): void {
  const commit = Math.min(to.match, raft.log.released);
  const message = newMessage(MessageType.heartbeat, to.id);
  message.commit = commit;
  message.context = context;
  send(raft, message);
  to.sentCommit = commit;
}

/**
 * Implements `RawNode.limitCommit`. If the new limit releases committed entries, a leader broadcasts the new commit
 * index.
 */
export function limitCommit(raft: Raft, limit: number | undefined): void {
  const before = raft.log.released;
  raft.log.commitLimit = limit;
  if (raft.role === Role.leader && raft.log.released > before) broadcastAppend(raft);
}

/**
 * Advances the commit index to the highest index that a quorum has stored. Returns true if it moved and should be
 * broadcast.
 */
export function maybeCommit(raft: Raft): boolean {
  const half = raft.witness?.role === "holding" ? halfAgreedOn(raft, matchOf) : 0;
  return raft.log.maybeCommit(Math.max(raft.tracker.committedIndex(), half), raft.term);
}

function matchOf({ match }: Progress): number {
  return match;
}

// Handles the reports that the application has applied entries, or that the storage has made them durable.

import { entriesSize, payloadsSize } from "../codec/index.ts";
import type { Message } from "../message.ts";
import { EntryType, Role } from "../types.ts";
import { newEntry, releaseSize } from "./append-own-entries.ts";
import { proposeOnLeader } from "./proposals.ts";
import type { Raft } from "./raft.ts";
import { takeAppliedChange } from "./witness.ts";

/** Handles the storage's report that entries, and perhaps a snapshot, are durable. */
export function takeAppendDone(raft: Raft, answer: Message): void {
  if (answer.index !== 0) raft.log.unstable.stableTo(answer.index, answer.logTerm);
  takeSnapshotDone(raft, answer);
}

/**
 * Handles the snapshot in a storage response. Unlike the entries, the snapshot counts even if the response is from an
 * earlier term, because a snapshot is committed state.
 */
export function takeSnapshotDone(raft: Raft, { snapshot }: Message): void {
  if (snapshot === undefined) return;
  raft.log.unstable.stableSnapshotTo(snapshot.metadata.index);
  appliedTo(raft, snapshot.metadata.index, 0);
}

/** Handles the application's report that committed entries are applied. */
export function takeApplyDone(raft: Raft, { entries }: Message): void {
  const last = entries[entries.length - 1];
  if (last === undefined) return;
  appliedTo(raft, last.index, raft.log.cursor.limited ? entriesSize(entries) : 0);
  releaseSize(raft, payloadsSize(entries));
  if (raft.witness !== undefined && entries.some(({ type }) => type !== EntryType.normal)) takeAppliedChange(raft);
}

function appliedTo(raft: Raft, index: number, sizeBytes: number): void {
  const applied = Math.max(index, raft.log.cursor.applied);
  raft.log.appliedTo(applied, sizeBytes);
  if (raft.role !== Role.leader || !raft.tracker.confState.autoLeave || applied < raft.pendingConfIndex) return;
  // Propose an empty change, which leaves the joint configuration and cannot exceed a size limit. During a leadership
  // transfer the proposal is dropped. It is then retried when the next entry is applied, or by the next leader.
  proposeOnLeader(raft, [newEntry(EntryType.confChangeV2)]);
}
